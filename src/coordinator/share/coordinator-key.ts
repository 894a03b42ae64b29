import type { ShareKey } from './share-state.js'

/** The text whose hash selects the partition of `__share_group_state`. */
export function coordinatorKeyOf({ groupId, topicId, partition }: ShareKey): string {
  return `${groupId}:${topicId}:${partition}`
}

/** Reads `group:topicId:partition`, the key in FindCoordinator. The group may contain colons. Null if it is invalid. */
export function parseCoordinatorKey(text: string): ShareKey | null {
  const parts = text.split(':')
  // Kafka ignores colons at the end.
  while (parts.at(-1) === '') parts.pop()
  const number = parts.pop() ?? ''
  const id = parts.pop() ?? ''
  const groupId = parts.join(':')
  if (!/[!-\uffff]/.test(groupId) || !/^[\w-]{22}(==)?$/.test(id) || !/^[+-]?\d+$/.test(number)) return null
  const partition = Number(number)
  if (partition !== (partition | 0)) return null
  return { groupId, topicId: Buffer.from(id, 'base64url').toString('base64url'), partition }
}
