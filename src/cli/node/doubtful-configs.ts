/**
 * Decides which kept configs may apply without being asked for. An override may have been meant for one run, or another
 * version may have run with another value since. So a kept config only fills a gap, and only with a value that is as
 * safe as the default. For any other, the start is refused until the user gives it again or removes it.
 */
import { isSecret } from '../../config/describe.js'
import type { ConfigMap } from '../../config/layers.js'
import { type BrokerOptionName, brokerOptionOf, brokerSynonyms } from '../../config/options.js'
import { quotedIfNeeded } from '../own-command.js'

type Minimums = Partial<Record<BrokerOptionName, number | 'default'>>

const WEEK_MINUTES = 7 * 24 * 60

/** The lowest safe values. A negative value means no limit. */
const MINIMUMS: Minimums = {
  'log.retention.ms': WEEK_MINUTES * 60_000,
  'log.retention.minutes': WEEK_MINUTES,
  'log.retention.hours': 'default',
  'log.retention.bytes': Infinity,
  'log.set.aside.retention.ms': Infinity,
  'log.set.aside.retention.bytes': Infinity,
  'log.cleaner.delete.retention.ms': 'default',
  'log.scrub.bytes.per.second': 1,
  'offsets.retention.minutes': 'default',
  'producer.id.expiration.ms': 'default',
  'transactional.id.expiration.ms': 'default',
}

/** The minimums in a cluster of several nodes. A single node has one replica in any case. */
const CLUSTER_MINIMUMS: Minimums = {
  ...MINIMUMS,
  'default.replication.factor': 3,
  'min.insync.replicas': 2,
  'offsets.topic.replication.factor': 3,
  'registry.topic.replication.factor': 3,
  'share.coordinator.state.topic.replication.factor': 3,
  'share.coordinator.state.topic.min.isr': 2,
  'transaction.state.log.replication.factor': 3,
  'transaction.state.log.min.isr': 2,
}

/** Only the defaults of these configs are known to be safe. */
const PROTECTIONS: readonly BrokerOptionName[] = [
  'allow.acls.without.authorizer',
  'allow.everyone.if.no.acl.found',
  'clock.skew.max.ms',
  'http.controls.enable',
  'log.cleanup.policy',
  'log.flush.interval.messages',
  'log.repair.enable',
  'producer.acks.one.check.enable',
  'producer.first.sequence.check.enable',
  'sasl.oauthbearer.allow.unverified.audience',
  'sasl.oauthbearer.allow.unverified.issuer',
  'ssl.allow.dn.changes',
  'ssl.allow.san.changes',
  'ssl.endpoint.identification.algorithm',
  'transaction.partition.verification.enable',
  'unclean.leader.election.enable',
]

/** Matches the configs that decide on which interfaces a node listens. */
const ADDRESSES = /(^|\.)listeners?$|^controller\.quorum\.(voters|bootstrap\.servers)$/

export interface PresentStart {
  /** The configs of the properties file and the command line. */
  readonly configs: ConfigMap
  readonly hasPeers: boolean
  /** True if other machines would get in without authentication, but not without the kept configs. */
  readonly opensNetwork?: boolean
}

/** Throws if one of the kept configs needs the user's word. */
export function expectNoDoubt(kept: Readonly<Record<string, string>>, present: PresentStart): void {
  const doubtful = Object.entries(kept).flatMap(([name, value]) => {
    const reason = findDoubt(name, kept, present)
    return reason === null ? [] : [{ name, value, reason }]
  })
  if (doubtful.length === 0) return

  const causes = doubtful.map(({ name, reason }) => `${name}, which ${reason}`)
  const again = doubtful.map(({ name, value }) => overrideFlag(name, value) ?? `--override ${name}=VALUE`)
  throw new Error(
    `an earlier start has overridden ${causes.join(', and ')}. To go on with that, add ${again.join(' ')}. ` +
      `To end it, add ${doubtful.map(({ name }) => `--unset ${quotedIfNeeded(name)}`).join(' ')}`,
  )
}

/** Formats an override for a shell. Returns null if its value may be a secret. */
export function overrideFlag(name: string, value: string): string | null {
  return isSecret(brokerOptionOf(name)) ? null : `--override ${quotedIfNeeded(`${name}=${value}`)}`
}

function findDoubt(name: string, kept: Readonly<Record<string, string>>, present: PresentStart) {
  const { configs, hasPeers, opensNetwork } = present
  const value = kept[name]!.trim()
  const synonyms = brokerSynonyms(name)
  const isOutranked = synonyms.slice(0, synonyms.indexOf(name)).some(other => configs.has(other) || other in kept)
  if (isOutranked || configs.get(name)?.trim() === value) return null

  const rival = synonyms.find(other => configs.has(other))
  if (rival !== undefined) return `would replace the value that you now give ${rival === name ? 'it' : rival}`
  if (opensNetwork && ADDRESSES.test(name)) return 'lets other machines in without authentication'
  const addsSuperUsers = name === 'super.users' && configs.has('authorizer.class.name')
  return addsSuperUsers || isUnsafe(name, value, hasPeers) ? 'can lose data or weaken a protection' : null
}

function isUnsafe(name: string, value: string, hasPeers: boolean): boolean {
  const byDefault = brokerOptionOf(name)?.defaultText
  if (PROTECTIONS.some(protection => `.${name}`.endsWith(`.${protection}`))) return value.toLowerCase() !== byDefault
  const minimum = (hasPeers ? CLUSTER_MINIMUMS : MINIMUMS)[name as BrokerOptionName]
  if (minimum === undefined) return false
  return Number(value) >= 0 && Number(value) < Number(minimum === 'default' ? byDefault : minimum)
}
