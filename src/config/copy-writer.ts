/** The topic option that makes a topic a copy, and names its only writer. See docs/internals/copies.md. */
import { ApiError, ErrorCode } from '#protocol/errors.js'

export const COPY_WRITER_OPTION = 'ottla.copy.writer'

/** A mirror stores its state in a topic whose name is this prefix followed by the mirror's name. */
export const MIRROR_TOPIC_PREFIX = '__ottla_mirror.'
/** Backups and mirrors commit their progress to groups whose ids begin like this. */
export const BACKUP_GROUP_PREFIX = 'ottla-backup.'
export const MIRROR_GROUP_PREFIX = 'ottla-mirror.'
export const STAGING_PARTITION = 1

/**
 * Whether this is the partition in which a mirror stages batches of the mirrored topics. Reading it would bypass the
 * ACLs of those topics. So a reader also needs ALTER on the cluster: with that permission, the reader could change the
 * ACLs anyway.
 */
export function isStagingPartition(topic: string, index: number): boolean {
  return index === STAGING_PARTITION && topic.startsWith(MIRROR_TOPIC_PREFIX)
}

export interface CopyWriter {
  readonly kind: 'restore' | 'mirror' | 'promotion'
  /** A writer with a higher epoch fences the previous one. */
  readonly epoch: number
  /** Random text that tells apart two processes that have chosen the same epoch. */
  readonly nonce: string
  /** The name of the mirror, or the identity of the restore. */
  readonly name: string
}

const FORMAT = /^(restore|mirror|promotion):(0|[1-9]\d{0,14}):([\w-]+):(\P{Cc}+)$/u

export function formatCopyWriter({ kind, epoch, nonce, name }: CopyWriter): string {
  return `${kind}:${epoch}:${nonce}:${name}`
}

/** Parses the value of the option. Returns null if it is missing or malformed. */
export function parseCopyWriter(text: string | null | undefined): CopyWriter | null {
  const match = text ? FORMAT.exec(text) : null
  if (match === null || match[0].endsWith(' ')) return null
  return { kind: match[1] as CopyWriter['kind'], epoch: Number(match[2]), nonce: match[3]!, name: match[4]! }
}

export function isSameWriter(one: CopyWriter | null | undefined, other: CopyWriter): boolean {
  return one?.nonce === other.nonce && one.epoch === other.epoch && one.kind === other.kind && one.name === other.name
}

/** Whether `next` may take a copy over from `current`. */
export function maySucceed(current: CopyWriter, next: CopyWriter): boolean {
  const isKindAllowed = next.kind === current.kind || (current.kind === 'mirror' && next.kind === 'promotion')
  return isKindAllowed && next.name === current.name && next.epoch > current.epoch
}

/**
 * Throws ApiError unless `claimed` is the topic's `current` writer. The error is retriable if `claimed` may be a
 * successor of which this node has not learned yet.
 */
export function requireCopyWriter(topic: string, current: CopyWriter | null, claimed: CopyWriter): void {
  if (isSameWriter(current, claimed)) return
  throw current !== null && maySucceed(current, claimed) ? unknownWriterError(topic) : fencedError(topic, current)
}

export function unknownWriterError(topic: string): ApiError {
  return new ApiError(ErrorCode.UNKNOWN_LEADER_EPOCH, `The node does not know this writer of topic '${topic}'.`)
}

export function fencedError(topic: string, current: CopyWriter | null): ApiError {
  const message =
    current === null
      ? `Topic '${topic}' is an ordinary topic, and only a new topic can become a copy.`
      : `Topic '${topic}' has another writer: ${current.kind} '${current.name}' with epoch ${current.epoch}.`
  return new ApiError(ErrorCode.PRODUCER_FENCED, message)
}

/** Tells a user why a copy is read-only, and how that ends. */
export function explainReadOnly(topic: string, { kind, name }: CopyWriter): string {
  const advice = {
    restore: 'it is being restored. Wait for `ottla restore`, or run it again if it was interrupted',
    mirror: `mirror '${name}' copies it from another cluster. Write to that cluster, or run \`ottla mirror promote\``,
    promotion: `mirror '${name}' is being promoted. Run \`ottla mirror promote\` again if it was interrupted`,
  }
  return `Topic '${topic}' is read-only, because ${advice[kind]}.`
}
