"""Structured streaming between Kafka topics and files.

    letters.py copy BOOTSTRAP INPUT OUTPUT FOLDER    copies a topic into files and, in upper case, into another topic
    letters.py read FOLDER                           prints the records of the files

`copy` runs until it is killed, and continues from its checkpoints when it is started again.
"""

import glob
import os
import sys

from pyspark.sql import SparkSession


def session():
    jars = glob.glob(os.path.join(os.environ["SPARK_KAFKA_JARS"], "*.jar"))
    return (
        SparkSession.builder.master("local[2]")
        .config("spark.jars", ",".join(jars))
        .config("spark.driver.memory", "512m")
        .config("spark.driver.extraJavaOptions", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
        .config("spark.driver.host", "localhost")
        .config("spark.driver.bindAddress", "127.0.0.1")
        .config("spark.ui.enabled", "false")
        .config("spark.sql.shuffle.partitions", "2")
        .getOrCreate()
    )


def copy(bootstrap, source, target, folder):
    letters = (
        session()
        .readStream.format("kafka")
        .option("kafka.bootstrap.servers", bootstrap)
        .option("kafka.isolation.level", "read_committed")
        .option("subscribe", source)
        .option("startingOffsets", "earliest")
        .load()
        .selectExpr("CAST(key AS STRING) AS key", "CAST(value AS STRING) AS value")
    )
    files = (
        letters.writeStream.format("json")
        .option("path", f"{folder}/files")
        .option("checkpointLocation", f"{folder}/checkpoint-files")
        .trigger(processingTime="1 second")
        .start()
    )
    topic = (
        letters.selectExpr("key", "upper(value) AS value")
        .writeStream.format("kafka")
        .option("kafka.bootstrap.servers", bootstrap)
        .option("topic", target)
        .option("checkpointLocation", f"{folder}/checkpoint-topic")
        .trigger(processingTime="1 second")
        .start()
    )
    for query in (files, topic):
        query.awaitTermination()


def read(folder):
    # Spark reads only files of completed batches.
    for row in session().read.schema("key STRING, value STRING").json(f"{folder}/files").collect():
        print(f"{row.key} {row.value}")


if __name__ == "__main__":
    {"copy": copy, "read": read}[sys.argv[1]](*sys.argv[2:])
