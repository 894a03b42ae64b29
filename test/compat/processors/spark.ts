import assert from 'node:assert/strict'
import { join } from 'node:path'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { pythonPackages } from '../cache.js'
import { mavenPackages } from '../java.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { versions } from '../versions.js'
import { copyLetters, GO_ON_MS, sourceFolder } from './letters.js'

/** Installs PySpark and its Kafka package. Returns the command that runs letters.py. */
export async function installSpark(): Promise<string[]> {
  const python = await pythonPackages('spark', { pyspark: versions.pyspark })
  const jars = await mavenPackages('spark', [`org.apache.spark:spark-sql-kafka-0-10_2.13:${versions.pyspark}`])
  return ['env', 'SPARK_LOCAL_IP=127.0.0.1', `SPARK_KAFKA_JARS=${jars}`, python, join(sourceFolder, 'letters.py')]
}

/** Copies a topic into another one and, as Spark promises for files, exactly once into files. */
export async function sparkChecks(context: SuiteContext, cluster: MixedCluster): Promise<void> {
  const command = await installSpark()
  const folder = temporaryFolder(context, 'spark')
  const start = (input: string, output: string) =>
    new Program('spark', [...command, 'copy', context.bootstrap, input, output, folder])
  const copier = { name: 'Spark', delivery: 'at least once', start } as const
  await copyLetters(context, cluster, copier, committed =>
    check(context, 'Spark has written each committed record exactly once into files', () =>
      eventually(async () => {
        const { stdout } = await runOrThrow(command[0]!, [...command.slice(1), 'read', folder], {
          timeoutMs: GO_ON_MS,
        })
        assert.deepEqual(stdout.trimEnd().split('\n').sort(), committed)
      }, GO_ON_MS),
    ),
  )
}
