import type { ConfigMap } from './layers.js'
import type { PropertiesFile } from './properties.js'

export type Environment = Readonly<Record<string, string | undefined>>

/** Options from one source: a file, the command line or the environment. */
export interface ConfigSource {
  readonly properties: ConfigMap
  /** Where this source sets an option, for messages: 'server.properties:12', '--override'. */
  readonly originOf: (name: string) => string
}

export interface MergedSources {
  readonly properties: ConfigMap
  readonly origins: ReadonlyMap<string, string>
}

/** Merges sources. Later ones override earlier ones. */
export function mergeSources(sources: readonly ConfigSource[]): MergedSources {
  const properties = new Map<string, string>()
  const origins = new Map<string, string>()
  for (const source of sources) {
    for (const [name, value] of source.properties) {
      properties.set(name, value)
      origins.set(name, source.originOf(name))
    }
  }
  return { properties, origins }
}

/** The options of a parsed properties file. */
export function fileSource(fileName: string, file: PropertiesFile & { readonly ok: true }): ConfigSource {
  return { properties: file.properties, originOf: name => `${fileName}:${file.lines.get(name)}` }
}

/** Environment variables of the image that are not broker options. */
const NOT_OPTIONS = new Set([
  'KAFKA_VERSION',
  'KAFKA_HEAP_OPTS',
  'KAFKA_LOG4J_OPTS',
  'KAFKA_OPTS',
  'KAFKA_JMX_OPTS',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'KAFKA_GC_LOG_OPTS',
  'KAFKA_LOG4J_ROOT_LOGLEVEL',
  'KAFKA_LOG4J_LOGGERS',
  'KAFKA_TOOLS_LOG4J_LOGLEVEL',
  'KAFKA_JMX_HOSTNAME',
])

/**
 * The option that an environment variable sets, as in the apache/kafka image, or null.
 *
 * KAFKA_NODE_ID -> node.id, KAFKA_A__B -> a_b, KAFKA_A___B -> a-b
 */
export function optionOfVariable(variable: string): string | null {
  if (!variable.startsWith('KAFKA_') || variable === 'KAFKA_' || NOT_OPTIONS.has(variable)) return null
  return variable.slice('KAFKA_'.length).toLowerCase().replaceAll('_', '.').replaceAll('...', '-').replaceAll('..', '_')
}
