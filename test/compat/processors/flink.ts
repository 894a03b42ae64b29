import { join } from 'node:path'
import type { SuiteContext } from '../../harness/checks.js'
import { temporaryFolder } from '../../harness/checks.js'
import { compileJava, mavenPackages, startJava } from '../java.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { loggerJar } from '../mixed/programs.js'
import { versions } from '../versions.js'
import { copyLetters, sourceFolder } from './letters.js'

/** Flink serializes classes of the Java library by reflection. */
const OPEN_PACKAGES = ['java.util', 'java.lang', 'java.time'].map(name => `--add-opens=java.base/${name}=ALL-UNNAMED`)

/** Installs Flink with its Kafka connector and compiles the job. Returns its class path. */
export async function installFlink(): Promise<string> {
  const jars = await mavenPackages('flink', [
    ...['flink-streaming-java', 'flink-clients', 'flink-connector-base'].map(
      name => `org.apache.flink:${name}:${versions.flink}`,
    ),
    `org.apache.flink:flink-connector-kafka:${versions.flinkKafka}`,
  ])
  return compileJava('flink', [join(sourceFolder, 'FlinkCopy.java')], `${await loggerJar()}/*:${jars}/*`)
}

/** Copies a topic with Flink's exactly-once sink. */
export async function flinkChecks(context: SuiteContext, cluster: MixedCluster): Promise<void> {
  const classpath = await installFlink()
  const folder = temporaryFolder(context, 'flink')
  const start = (input: string, output: string) =>
    startJava('flink', classpath, [...OPEN_PACKAGES, 'FlinkCopy', context.bootstrap, input, output, folder])
  await copyLetters(context, cluster, { name: 'Flink', delivery: 'exactly once', start })
}
