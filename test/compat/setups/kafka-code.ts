import { basename, join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { classpathFlags, compatDirectory, kafkaJars } from '../broker.js'
import { compileJava, JAVA_FLAGS } from '../java.js'

const RUN_MS_MAX = 900_000

/** Compiles a Java file of the suites with the jars of Kafka's broker, which include Jackson. Returns the class path. */
async function compileWithKafka(file: string): Promise<string> {
  return compileJava(basename(file, '.java'), [join(compatDirectory, file)], await kafkaJars())
}

/**
 * Runs a Java program of this folder. The program reads one line of JSON for each input, and prints one line of JSON
 * for each. Lines that do not start with `{` are ignored.
 */
export async function askKafkaCode<Result>(file: string, inputs: readonly object[]): Promise<Result[]> {
  const classpath = await compileWithKafka(join('setups', file))
  const { stdout } = await runOrThrow('java', [...JAVA_FLAGS, ...classpathFlags(classpath), basename(file, '.java')], {
    input: inputs.map(input => `${JSON.stringify(input)}\n`).join(''),
    timeoutMs: RUN_MS_MAX,
  })
  const lines = stdout.split('\n').filter(line => line.startsWith('{'))
  if (lines.length !== inputs.length) throw new Error(`${file} answered ${lines.length} of ${inputs.length} inputs`)
  return lines.map(line => JSON.parse(line) as Result)
}
