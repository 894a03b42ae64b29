import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { oracleScript, projectDirectory } from '../broker.js'
import { installed, javaPackages } from '../cache.js'

/** The commands that start Ottla and Apache Kafka. */
export interface Programs {
  /** The command of Ottla. */
  readonly ottla: string
  /** The command line of a broker of Kafka. */
  readonly kafkaServer: (properties: string, javaFlags?: readonly string[]) => string[]
  /** The command line of a class of the broker's jars. */
  readonly kafkaTool: (main: string, args: readonly string[]) => [string, string[]]
}

/** Kafka logs nothing without a binding for SLF4J. This one needs no configuration. */
const SLF4J_SIMPLE = 'org.slf4j:slf4j-simple:1.7.36'
const SERVER_FLAGS = ['-Xmx300M', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto']
const LOGGING = [
  '-Dorg.slf4j.simpleLogger.showDateTime=true',
  '-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS',
  '-Dorg.slf4j.simpleLogger.log.org.apache.kafka.raft=debug',
]

/** Installs the logger and returns its folder. */
export function loggerJar(): Promise<string> {
  return installed('slf4j-simple', SLF4J_SIMPLE, async directory => {
    const flags = [`-Dartifact=${SLF4J_SIMPLE}`, `-DoutputDirectory=${directory}`]
    await runOrThrow('mvn', ['-q', '-B', 'dependency:copy', ...flags], { timeoutMs: 300_000 })
  })
}

/** The command of the Ottla in this working directory. */
export function builtOttla(): string {
  const ottla = join(projectDirectory, 'dist', 'bundle', 'main.js')
  if (!existsSync(ottla)) throw new Error(`${ottla} is not there: run npm run build`)
  return ottla
}

/** Installs Apache Kafka. */
export async function installPrograms(): Promise<Programs> {
  const ottla = builtOttla()
  await javaPackages()
  await runOrThrow('bash', [oracleScript, 'classpath'], { timeoutMs: 900_000 })
  const core = await runOrThrow('bash', [oracleScript, 'classpath'], {
    timeoutMs: 900_000,
    env: { KAFKA: 'core' },
  })
  const logger = await loggerJar()
  const jars = core.stdout.trim()
  const withLogger = `${logger}/*:${jars}`
  return {
    ottla,
    kafkaServer: (properties, javaFlags = []) => [
      'java',
      ...SERVER_FLAGS,
      ...LOGGING,
      ...javaFlags,
      '-cp',
      withLogger,
      'kafka.Kafka',
      properties,
    ],
    kafkaTool: (main, args) => ['java', [...SERVER_FLAGS, '-cp', jars, main, ...args]],
  }
}
