import { readFileSync } from 'node:fs'
import type { BrokerConfig } from '#src/config/broker-config.js'
import type { OptionScope } from '#src/config/option.js'
import { brokerConfigFrom } from '#src/config/start.js'

/** Lines of JSON that were recorded from Apache Kafka 4.4.0. */
export function recorded<T>(fileName: string): readonly T[] {
  const url = new URL(`../../../../test/src/config/recorded/${fileName}`, import.meta.url)
  const lines = readFileSync(url, 'utf8').split('\n')
  return lines.filter(line => line !== '').map(line => JSON.parse(line) as T)
}

const RECORDED_DESCRIPTIONS = {
  broker: 'static only: broker',
  topic: 'static only: topic plain',
  group: 'static only: group',
  'client-metrics': 'layers: client metrics',
}

/** Returns the sorted names of the configs that Kafka describes for every resource of this scope. */
export function kafkaConfigNames(scope: OptionScope): string[] {
  const lines = recorded<{ about?: string; configs: [name: string][] }>('describe.jsonl')
  const names = lines.find(({ about }) => about === RECORDED_DESCRIPTIONS[scope])!.configs.map(([name]) => name)
  // The recorded broker's properties also have configs of a listener, and a made-up one.
  return names.filter(name => !name.startsWith('listener.name.') && name !== 'unknown.option').sort()
}

/** Builds a broker config, and throws if it is invalid. */
export function validConfig(options: Parameters<typeof brokerConfigFrom>[0]): BrokerConfig {
  const start = brokerConfigFrom(options)
  if (!start.ok) throw new Error(start.lines.join('\n'))
  return start.config
}

/** Returns the config of a broker that is started with these properties. */
export function started(properties: Readonly<Record<string, string>>): BrokerConfig {
  return validConfig({ properties: new Map(Object.entries(properties)) })
}

/** The properties of the recorded broker. */
export const RECORDED_PROPERTIES: Readonly<Record<string, string>> = {
  'process.roles': 'broker,controller',
  'node.id': '1',
  'controller.quorum.voters': '1@localhost:9093',
  listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
  'advertised.listeners': 'PLAINTEXT://localhost:9092',
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'controller.listener.names': 'CONTROLLER',
  'inter.broker.listener.name': 'PLAINTEXT',
  'log.dirs': '/var/lib/kafka/data',
}
