/** What is installed, and in which version. Clients are the newest releases; raise them here. */
export const versions = {
  kafkajs: '2.2.4',
  kafkajsSnappy: '1.1.0',
  kafkajsRegistry: '4.1.0',
  kafkats: '0.12.0',
  confluentRegistry: '1.10.1',
  confluentJavascript: '1.11.1',
  lz4Napi: '2.10.0',
  lz4js: '0.2.0',
  zstdWasm: '0.0.27',
  platformatic: '2.12.1',
  /** For clients that want a newer Node.js than the one that runs this. */
  node: '24.21.0',
  nodesWithZstd: ['22.24.0', '24.21.0', '26.15.1'],
  nodeForWindows: '22.24.0',
  bun: '1.5.0',
  deno: '2.9.6',
  testcontainersNode: '12.2.0',
  testcontainersJava: '2.0.5',
  confluentKafka: '2.16.1',
  botocore: '1.45.8',
  awsS3Client: '3.1194.0',
  awsStsClient: '3.1193.0',
  pytest: '9.2.0',
  /** The launcher of JUnit 5.14. */
  junitPlatform: '1.14.3',
  jackson: '2.21.7',
  /** Its Kafka package from Maven has the same version. */
  pyspark: '4.3.0',
  flink: '2.2.1',
  debezium: '3.7.1.Final',
  flinkKafka: '5.0.0-2.2',
  /** From 1.35 on, the kubelet refuses cgroup v1 by default. */
  kubernetes: '1.34',
  helm: '4.2.0',
  etcd: '3.4.16',
  coredns: '1.8.4',
  prometheusOperatorModels: '6.0.0',
  /** franz-go's own versions stand in clients/franz-go/go.mod. */
  goAtLeast: '1.26',
  goBin: '1.27.3',
} as const
