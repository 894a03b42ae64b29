/** Lists the broker options worth backing up: those that govern validation, durability and retention. */
import { brokerSynonyms, optionsOf } from '../../config/options.js'
import { DEMOTION_OPTION } from '../../metadata/demotion.js'
import { WIPED_OPTION } from '../../metadata/registration/wipe-features.js'

/** These options hold the internal state of the controller, so they are not saved. */
export const STATE_OPTIONS: readonly string[] = ['auto.balance.state', DEMOTION_OPTION, WIPED_OPTION]

const WITHOUT_OWN_OPTION = [
  'auto.create.topics.enable',
  'num.partitions',
  'default.replication.factor',
  'delete.topic.enable',
  'create.topic.policy.class.name',
  'alter.config.policy.class.name',
  'allow.everyone.if.no.acl.found',
  'log.cleaner.enable',
  'log.message.timestamp.difference.max.ms',
  'offsets.retention.minutes',
  'offset.metadata.max.bytes',
  'group.min.session.timeout.ms',
  'group.max.session.timeout.ms',
  'offsets.topic.replication.factor',
  'share.coordinator.state.topic.replication.factor',
  'share.coordinator.state.topic.min.isr',
  'transaction.state.log.replication.factor',
  'transaction.state.log.min.isr',
  'transaction.max.timeout.ms',
  'transaction.partition.verification.enable',
  'transaction.two.phase.commit.enable',
  'transactional.id.expiration.ms',
  'producer.id.expiration.ms',
  'errors.deadletterqueue.auto.create.topics.enable',
  'errors.deadletterqueue.topic.name.prefix',
  'registry.compatibility.level',
  'registry.topic',
]

/** The broker options that a backup saves: the defaults for topics and groups, and some broker-only rules. */
export function brokerDefaultNames(): Set<string> {
  const options = [...Object.values(optionsOf('topic')), ...Object.values(optionsOf('group'))]
  return new Set([...options.flatMap(({ synonyms }) => synonyms.flatMap(brokerSynonyms)), ...WITHOUT_OWN_OPTION])
}
