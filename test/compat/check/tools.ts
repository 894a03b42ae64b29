import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { classpathFlags, kafkaJars } from '../broker.js'
import { goCommand, installed, npmPackages, pythonPackages } from '../cache.js'
import { installPostgres } from '../connect/postgres.js'
import { compileJava } from '../java.js'
import { mavenJar } from '../mixed/programs.js'
import { versions } from '../versions.js'

const GO_SOURCE = 'test/compat/check/services/go'
const JAVA_SOURCE = 'test/compat/check/services/java'
/** A check restarts its program many times, so the JVM must start cheaply. */
const JAVA_FLAGS = ['-Xmx128M', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto', '-XX:-UsePerfData']

/** The programs that run the consumers. */
export interface Tools {
  readonly node: string
  readonly python: string
  readonly packages: string
  /** The binary with all services in Go. */
  readonly go: string | undefined
  /** The command for a service in Java, without its main class. */
  readonly java: readonly string[] | undefined
}

/** Installs what the checks with these names need. Go and Java are installed only if a name mentions such a file. */
export async function installTools(names: readonly string[]): Promise<Tools> {
  const { kafkajs, platformatic, kafkats, pg } = versions
  const forNode = { kafkajs, '@platformatic/kafka': platformatic, '@kafkats/client': kafkats, pg }
  await installPostgres()
  return {
    node: process.execPath,
    python: await pythonWithClients(),
    packages: await npmPackages('check', forNode),
    go: names.some(name => name.includes('.go ')) ? await buildGo() : undefined,
    java: names.some(name => name.includes('.java ')) ? await buildJava() : undefined,
  }
}

export function pythonWithClients(): Promise<string> {
  const { confluentKafka, aiokafka, faststream, kafkaPython, psycopg } = versions
  const clients = { 'confluent-kafka': confluentKafka, aiokafka, faststream, 'kafka-python': kafkaPython }
  return pythonPackages('check', { ...clients, 'psycopg[binary]': psycopg })
}

export async function buildGo(): Promise<string> {
  const texts = listFiles(GO_SOURCE).map(file => readFileSync(file, 'utf8'))
  const { go, env } = await goCommand()
  const directory = await installed('go-check', texts, async partial => {
    await runOrThrow(go, ['build', '-o', join(partial, 'services'), '.'], { cwd: GO_SOURCE, env, timeoutMs: 900_000 })
  })
  return join(directory, 'services')
}

async function buildJava(): Promise<string[]> {
  const kafka = await kafkaJars()
  const driver = await mavenJar('postgres-jdbc', `org.postgresql:postgresql:${versions.postgresJdbc}`)
  const classpath = await compileJava('check', listFiles(JAVA_SOURCE), `${kafka}:${driver}/*`)
  return ['java', ...JAVA_FLAGS, ...classpathFlags(classpath)]
}

function listFiles(folder: string): string[] {
  return readdirSync(folder)
    .sort()
    .map(name => join(folder, name))
}
