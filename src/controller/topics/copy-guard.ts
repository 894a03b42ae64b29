/**
 * The rules for `ottla.copy.writer`. Each arrow but the last raises the writer's epoch, as does a restart of a writer:
 *
 *   created as restore ------------------> released
 *   created as mirror ---> promotion ----> released
 */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { NamedValue } from '../../config/alter.js'
import {
  COPY_WRITER_OPTION,
  type CopyWriter,
  explainReadOnly,
  fencedError,
  maySucceed,
  parseCopyWriter,
} from '../../config/copy-writer.js'
import type { ConfigMap } from '../../config/layers.js'
import { REMOTE_METADATA_TOPIC } from '../../config/tiering/tiering-settings.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { copySupportProblem } from '../../metadata/registration/copy-feature.js'
import type { Permissions } from '../../security/acl/authorizer.js'
import { INTERNAL_TOPICS } from '../internal-topics.js'
import { expectNoRegistry } from './registry-guard.js'

/** Throws ApiError if `options` make a new topic a copy, and that is not allowed. */
export function checkNewCopy(image: MetadataImage, topic: string, options: ConfigMap, permissions: Permissions): void {
  const text = options.get(COPY_WRITER_OPTION)
  if (text === undefined) return
  requireAlter(permissions)
  parseGiven(text)
  if (INTERNAL_TOPICS.includes(topic) || topic === REMOTE_METADATA_TOPIC) {
    throw new ApiError(ErrorCode.INVALID_CONFIG, `The internal topic '${topic}' cannot be a copy.`)
  }
  expectNoRegistry(image, topic, 'cannot be a copy')
  const problem = copySupportProblem(image.cluster)
  if (problem !== null) throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, problem)
}

/**
 * Checks changes of a topic's options, and returns the changes to store. `replacesAll` means AlterConfigs, which
 * deletes the options that it does not list. Throws ApiError.
 */
export function checkCopyChanges(
  { configs }: MetadataImage,
  topic: string,
  changes: readonly NamedValue[],
  replacesAll: boolean,
  permissions: Permissions,
): readonly NamedValue[] {
  const change = changes.find(({ name }) => name === COPY_WRITER_OPTION)
  if (change === undefined) return changes
  const others = changes.filter(other => other !== change)
  if (change.value === null && replacesAll) return others
  requireAlter(permissions)
  const current = parseCopyWriter(configs.of(ResourceType.TOPIC, topic).get(COPY_WRITER_OPTION))
  if (change.value === '') return current === null ? others : [...others, { ...change, value: null }]
  if (change.value !== null) {
    const next = parseGiven(change.value)
    if (current === null || !maySucceed(current, next)) throw fencedError(topic, current)
  } else if (current !== null) {
    const message = `${COPY_WRITER_OPTION} cannot be deleted. ${explainReadOnly(topic, current)}`
    throw new ApiError(ErrorCode.INVALID_CONFIG, message)
  }
  return changes
}

/** Throws POLICY_VIOLATION if the topic is a copy. For changes that only its writer may make. */
export function expectNoCopy({ configs }: MetadataImage, topic: string): void {
  const writer = parseCopyWriter(configs.of(ResourceType.TOPIC, topic).get(COPY_WRITER_OPTION))
  if (writer !== null) throw new ApiError(ErrorCode.POLICY_VIOLATION, explainReadOnly(topic, writer))
}

/** Says why a broker without the feature cannot register, or returns null. It would let producers write to copies. */
export function olderBrokerProblem({ configs }: MetadataImage, brokerId: number): string | null {
  const isCopy = (name: string) => configs.of(ResourceType.TOPIC, name).has(COPY_WRITER_OPTION)
  const topic = configs.resourceNames(ResourceType.TOPIC).find(isCopy)
  if (topic === undefined) return null
  return (
    `broker ${brokerId} cannot register while topic '${topic}' is being restored or mirrored, because its version ` +
    'does not support that. Upgrade the broker, or first finish the restore or promote the mirror'
  )
}

function requireAlter(permissions: Permissions): void {
  if (permissions.allows('ALTER', 'CLUSTER')) return
  throw new ApiError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, `${COPY_WRITER_OPTION} needs ALTER on the cluster.`)
}

function parseGiven(text: string): CopyWriter {
  const writer = parseCopyWriter(text)
  if (writer !== null) return writer
  const message = `${COPY_WRITER_OPTION} must be KIND:EPOCH:NONCE:NAME. Leave it to ottla restore and ottla mirror.`
  throw new ApiError(ErrorCode.INVALID_CONFIG, message)
}
