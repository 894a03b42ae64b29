/** Parses the flags of `ottla restore`, and decides whether it writes directories or into a running cluster. */
import { usage } from '../../kafka-client/failure.js'
import type { SessionOptions } from '../admin/session.js'
import { integer, listed, nonEmpty, position, refusal } from '../flag-values.js'
import type { RestoreTargetFlags } from './restore-target.js'

export interface RestoreFlags extends RestoreTargetFlags, Omit<SessionOptions, 'timeout'> {
  readonly backup?: string
  readonly at?: string
  readonly topics?: readonly string[]
  readonly exclude?: readonly string[]
  readonly replicationFactor?: string
  readonly keepOldRecords?: boolean
  readonly allowExpiry?: boolean
  readonly addScram?: readonly string[]
  readonly as?: string
  readonly without?: readonly string[]
  readonly waitForDelete?: boolean
  readonly throttle?: string
  readonly timeout?: string
}

type FlagNames = readonly (keyof RestoreFlags)[]

const NAMING_A_CLUSTER: FlagNames = ['bootstrapServer', 'profile', 'commandConfig']
const FOR_A_CLUSTER: FlagNames = ['mskIam', 'as', 'without', 'waitForDelete', 'throttle', 'timeout', 'yes', 'json']
const FOR_DIRECTORIES: FlagNames = [
  'data',
  'nodes',
  'config',
  'container',
  'override',
  'addScram',
  'allowAnonymous',
  'brokers',
  'label',
  'machines',
  'host',
  'standalone',
  'initialControllers',
]

/** Whether a flag names a running cluster; variables and the active profile never do. Refuses a mix of the modes. */
export function isIntoCluster(flags: RestoreFlags): boolean {
  const findGiven = (names: FlagNames) => {
    const name = names.find(one =>
      one === 'override' ? Object.keys(flags.override).length > 0 : flags[one] !== undefined,
    )
    return (
      name && `--${flags[name] === false ? 'no-' : ''}${name.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`
    )
  }
  const cluster = findGiven(NAMING_A_CLUSTER)
  const stray = findGiven(cluster ? FOR_DIRECTORIES : FOR_A_CLUSTER)
  if (stray === undefined) return cluster !== undefined
  throw usage(
    cluster
      ? `${stray} is for the directories of new nodes, but ${cluster} names a running cluster`
      : `${stray} is for a restore into a running cluster, which -b or --profile must name`,
  )
}

export function parseFlag<T>(flag: string, text: string | undefined, parse: (text: string) => T): T | undefined {
  try {
    return text === undefined ? undefined : parse(text)
  } catch (error) {
    throw usage(`${flag} '${text}' is invalid. ${(error as Error).message}`)
  }
}

/** Parses the flags that both modes have. */
export function parseChoices({ backup, at, topics, exclude, replicationFactor, keepOldRecords = false }: RestoreFlags) {
  return {
    backup: parseFlag('--backup', backup, nonEmpty),
    atMs: parseFlag('--at', at, instant),
    topics: parseFlag('--topics', topics?.join(','), listed(nonEmpty)),
    exclude: parseFlag('--exclude', exclude?.join(','), listed(nonEmpty)),
    replicationFactor: parseFlag('--replication-factor', replicationFactor, integer(1)),
    keepsOldRecords: keepOldRecords,
  }
}

function instant(text: string): number {
  const error = refusal(text, 'Allowed is a time such as 2025-01-31T12:00Z, or 2h (ago).')
  try {
    const at = position(text)
    if ('timeMs' in at) return Math.floor(at.timeMs)
  } catch {
    throw error
  }
  throw error
}
