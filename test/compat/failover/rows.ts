/** Fixed scenarios that need no run on Kafka. In most, Ottla 0.21.0 harmed its clients, and Kafka did not. */
import { OLDEST_ROLLING_RELEASE } from '../../releases/commits.js'
import { burstOf, IDLE, narrowLinksWith, type Scenario, STEADY } from './scenario.js'

export interface Row {
  readonly about: string
  readonly scenario: Scenario
  /** The counts with these names must be zero. */
  readonly zero: RegExp
}

const USUAL = {
  victimPlace: 1,
  coordinatorPlace: 0,
  commitsInFault: false,
  hasOneDisk: false,
  replicas: 3,
  minInsyncReplicas: 2,
  load: STEADY,
}
const NO_CHANGE_OR_LOSS = /leader changes|lost|dead|alerts/

export const ROWS: Readonly<Record<string, Row>> = {
  'pause-in-turn': {
    about: 'each node in turn pauses for 4 s, while kafkajs sends to several partitions at once',
    scenario: { ...USUAL, fault: 'pause-in-turn', faultMs: 4000 },
    zero: NO_CHANGE_OR_LOSS,
  },
  narrow: {
    about: 'there is no fault, but all nodes send at 10 Mbit/s, and a producer writes 10 MB with acks=1',
    scenario: { ...USUAL, fault: 'none', faultMs: 10_000, load: narrowLinksWith(10) },
    zero: NO_CHANGE_OR_LOSS,
  },
  'burst-pause': {
    about: 'the followers are copying a burst of 40 MB, and the leader pauses for 3 s',
    scenario: { ...USUAL, fault: 'pause', faultMs: 3000, load: burstOf(40) },
    zero: NO_CHANGE_OR_LOSS,
  },
  isolated: {
    about: 'one node is cut off from its peers for 5 s',
    scenario: { ...USUAL, fault: 'isolated', faultMs: 5000 },
    zero: NO_CHANGE_OR_LOSS,
  },
  'broker-port': {
    about: 'the followers cannot reach a leader for 25 s',
    scenario: { ...USUAL, fault: 'broker-port', faultMs: 25_000 },
    zero: /lost|alerts/,
  },
  'links-down': {
    about: 'all links between the nodes are down for 4 s',
    scenario: { ...USUAL, fault: 'links-down', faultMs: 4000 },
    zero: /leader changes|lost|dead|alerts|java errors|librdkafka doubled/,
  },
  commit: {
    about: 'two nodes pause for 4 s, while kafkajs commits a transaction on the third',
    scenario: { ...USUAL, fault: 'pause-two', faultMs: 4000, coordinatorPlace: 2, commitsInFault: true },
    zero: /leader changes|lost|dead|alerts|transactions (errors|misreported)/,
  },
  creation: {
    about: 'a busy new cluster creates its internal topics, and topics with 300 partitions',
    scenario: {
      ...USUAL,
      fault: 'none',
      faultMs: 5000,
      load: { name: 'busy, new topics', newPartitions: 300, isBusy: true },
    },
    zero: NO_CHANGE_OR_LOSS,
  },
  'first-record': {
    about: "a leader dies while a partition's first record waits for its followers",
    scenario: { ...USUAL, fault: 'die-at-first-record', faultMs: 15_000, load: IDLE },
    zero: /alerts/,
  },
  upgrade: {
    about: `the nodes are upgraded from ${OLDEST_ROLLING_RELEASE} one by one, while one of them is demoted`,
    scenario: { ...USUAL, fault: 'upgrade', faultMs: 15_000, release: OLDEST_ROLLING_RELEASE },
    // A restart loses records with acks=0 or acks=1 on Kafka too.
    zero: /(kafkajs|transactions|librdkafka|java) lost|dead|alerts/,
  },
}
