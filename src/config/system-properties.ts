import type { Environment } from './sources.js'
/**
 * Java system properties, set with `-Dname=value` in environment variables. They supply the path of the JAAS file, the
 * values of placeholders in that file, and some OAuth restrictions.
 */
export interface SystemProperties {
  get(name: string): string | undefined
}

/**
 * Maps each environment variable with JVM options to the function that splits it into words. Later variables override
 * earlier ones. The JVM itself reads the `wordsOfJava` ones; Kafka's start scripts pass the rest as arguments.
 */
const VARIABLES = {
  JAVA_TOOL_OPTIONS: wordsOfJava,
  JDK_JAVA_OPTIONS: wordsOfJava,
  KAFKA_HEAP_OPTS: wordsOfScript,
  KAFKA_JVM_PERFORMANCE_OPTS: wordsOfScript,
  KAFKA_GC_LOG_OPTS: wordsOfScript,
  KAFKA_JMX_OPTS: wordsOfScript,
  KAFKA_LOG4J_OPTS: wordsOfScript,
  KAFKA_OPTS: wordsOfScript,
  EXTRA_ARGS: wordsOfScript,
  _JAVA_OPTIONS: wordsOfJava,
}

export const JAVA_VARIABLES: readonly string[] = Object.keys(VARIABLES)

/** Collects the Java system properties (-Dname=value) from the environment variables. */
export function systemPropertiesOf(environment: Environment): ReadonlyMap<string, string> {
  const words = Object.entries(VARIABLES).flatMap(([variable, wordsOf]) => wordsOf(environment[variable] ?? ''))
  const matches = words.map(word => /^-D([^=]+)=?(.*)$/s.exec(word))
  return new Map(matches.filter(match => match !== null).map(match => [match[1]!, match[2]!]))
}

/** Splits a variable into words as the JVM does. Quotes anywhere in a word protect spaces, and are removed. */
function wordsOfJava(text: string): string[] {
  const words = text.match(/(?:"[^"]*"|'[^']*'|[^ \t-\r])+/g) ?? []
  return words.map(word => word.replace(/"([^"]*)"|'([^']*)'/g, '$1$2'))
}

/**
 * Splits a variable at white space. As in Kafka's shell scripts, a quote inside a word is kept, since it may be part of
 * a password. Unlike there, a whole word or value may be quoted, so that a path can contain spaces.
 */
function wordsOfScript(text: string): string[] {
  const words = text.matchAll(/(-D[^ \t-\r=]+==?)?(?:"([^"]*)"|'([^']*)')(?![^ \t-\r])|[^ \t-\r]+/g)
  return [...words].map(([word, name = '', double, single]) => {
    const inner = double ?? single
    return inner === undefined ? word : name + inner
  })
}
