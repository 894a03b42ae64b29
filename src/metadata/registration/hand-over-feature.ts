import type { BrokerRegistration } from '../image.js'
import { flagFeature, hasFeature } from './flag-features.js'

/** A broker with this feature hands its partitions over at planned moves. Any other leader is replaced as in Kafka. */
export const HAND_OVER_FEATURE = flagFeature('ottla.hand.over')

export function handsOver(broker: BrokerRegistration | undefined): boolean {
  return hasFeature(broker, HAND_OVER_FEATURE)
}
