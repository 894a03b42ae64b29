import type { Partition } from '../partitions.js'
import type { ConfigEntry } from './configs.js'

/** The worst comes first. */
export const HEALTHS = ['offline', 'under-min-isr', 'under-replicated', 'ok'] as const
export type Health = (typeof HEALTHS)[number]

/** `configs`: by topic. */
export function healthOf(
  { topic, leader, replicas, isr }: Partition,
  configs: ReadonlyMap<string, readonly ConfigEntry[]>,
): Health {
  if (leader === null) return 'offline'
  if (isr.length >= replicas.length) return 'ok'
  const minIsr = configs.get(topic)?.find(({ name }) => name === 'min.insync.replicas')?.value
  return isr.length < Number(minIsr ?? 1) ? 'under-min-isr' : 'under-replicated'
}

export function worstHealth(healths: readonly Health[]): Health {
  return HEALTHS.find(health => healths.includes(health)) ?? 'ok'
}
