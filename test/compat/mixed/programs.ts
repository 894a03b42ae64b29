import assert from 'node:assert/strict'
import type { Programs } from '../../harness/node.js'
import { runOrThrow } from '../../harness/process.js'
import { beforeKafkaJars, builtOttla, classpathFlags, kafkaJars } from '../broker.js'
import { installed } from '../cache.js'

/** Kafka logs nothing without a binding for SLF4J. This one needs no configuration. */
const SLF4J_SIMPLE = 'org.slf4j:slf4j-simple:1.7.36'
const SERVER_FLAGS = ['-Xmx300M', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto']
const LOGGING = [
  '-Dorg.slf4j.simpleLogger.showDateTime=true',
  '-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS',
  '-Dorg.slf4j.simpleLogger.log.org.apache.kafka.raft=debug',
]

/** Installs one jar from Maven without its dependencies, and returns its folder. */
export function mavenJar(name: string, artifact: string): Promise<string> {
  return installed(name, artifact, async directory => {
    const flags = [`-Dartifact=${artifact}`, `-DoutputDirectory=${directory}`]
    await runOrThrow('mvn', ['-q', '-B', 'dependency:copy', ...flags], { timeoutMs: 300_000 })
  })
}

export const loggerJar = () => mavenJar('slf4j-simple', SLF4J_SIMPLE)

/** Returns the class path of Kafka's jars with a logger. It must come first, because those jars have a silent one. */
export async function loggingKafkaJars(): Promise<string> {
  // This also installs Maven, which fetches the logger.
  await kafkaJars()
  return beforeKafkaJars(`${await loggerJar()}/*`)
}

export { builtOttla }

/** Returns the programs for a suite that runs only Ottla. An attempt to start Kafka fails the test. */
export function withoutJava(ottla = builtOttla()): Programs {
  const refuse = (): never => assert.fail('this suite starts no Apache Kafka')
  return { ottla, kafkaServer: refuse, kafkaTool: refuse }
}

/** Installs Apache Kafka. */
export async function installPrograms(): Promise<Programs> {
  const ottla = builtOttla()
  const jars = await kafkaJars()
  const withLogger = await loggingKafkaJars()
  return {
    ottla,
    kafkaServer: (properties, javaFlags = []) => [
      'java',
      ...SERVER_FLAGS,
      ...LOGGING,
      ...javaFlags,
      ...classpathFlags(withLogger),
      'kafka.Kafka',
      properties,
    ],
    kafkaTool: (main, args) => ['java', [...SERVER_FLAGS, ...classpathFlags(jars), main, ...args]],
  }
}
