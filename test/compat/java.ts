import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runOrThrow } from '../harness/process.js'
import { Program } from '../harness/program.js'
import { classpathFlags, compatDirectory } from './broker.js'
import { installed } from './cache.js'
import { loggingKafkaJars } from './mixed/programs.js'

/** Small, because several programs and brokers run on the same machine. */
export const JAVA_FLAGS = ['-Xmx256M', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto']
const LOGGING = ['-Dorg.slf4j.simpleLogger.showDateTime=true', '-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS']

/** Returns the class path of Kafka's clients, Streams, Connect and MirrorMaker, with a logger. */
export function kafkaClasspath(): Promise<string> {
  return loggingKafkaJars()
}

/** Compiles Java files. Returns the class path that has `classpath` and then them. */
export async function compileJava(name: string, files: readonly string[], classpath: string): Promise<string> {
  const texts = files.map(file => readFileSync(file, 'utf8'))
  const classes = await installed(`java-${name}`, texts, async directory => {
    await runOrThrow('javac', ['-cp', classpath, '-d', directory, ...files], { timeoutMs: 300_000 })
  })
  return `${classpath}:${classes}`
}

/** Like `compileJava`, for one program that uses Kafka's clients. `file` is relative to test/compat. */
export async function compileClient(name: string, file: string): Promise<string> {
  return compileJava(name, [join(compatDirectory, file)], await kafkaClasspath())
}

/** Installs Java packages (`group:artifact:version`) with their dependencies. Returns the folder with their jars. */
export async function mavenPackages(name: string, packages: readonly string[]): Promise<string> {
  const dependencies = packages.map(one => {
    const [group, artifact, version] = one.split(':')
    return `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`
  })
  const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla</groupId><artifactId>${name}</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>${dependencies.join('')}</dependencies>
</project>
`
  const directory = await installed(`maven-${name}`, pom, async partial => {
    writeFileSync(join(partial, 'pom.xml'), pom)
    const args = ['-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=jars', '-DincludeScope=runtime']
    await runOrThrow('mvn', args, { cwd: partial, timeoutMs: 900_000 })
  })
  return join(directory, 'jars')
}

/** Starts a Java program. `args`: its main class and arguments. `onLine` gets the lines of standard output. */
export function startJava(
  name: string,
  classpath: string,
  args: readonly string[],
  onLine?: (line: string) => void,
): Program {
  return new Program(name, ['java', ...JAVA_FLAGS, ...LOGGING, ...classpathFlags(classpath), ...args], { onLine })
}
