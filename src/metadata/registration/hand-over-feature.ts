import type { BrokerRegistration, SupportedFeature } from '../image.js'

/** A broker with this feature hands its partitions over at planned moves. Any other leader is replaced as in Kafka. */
export const HAND_OVER_FEATURE: SupportedFeature = {
  name: 'ottla.hand.over',
  minSupportedVersion: 0,
  maxSupportedVersion: 0,
}

export function handsOver(broker: BrokerRegistration | undefined): boolean {
  return broker?.features.some(({ name }) => name === HAND_OVER_FEATURE.name) === true
}
