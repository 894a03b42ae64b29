/** Finds the groups, topics and partitions in any API's messages, and can remove them or mark them as failed. */
import { ZERO_UUID } from '#protocol/schema.js'
import type { ApiBody } from './client-request.js'
import type { ApiLayout, ListLevel, ListPath } from './layouts.js'

/** A group, topic, partition or config resource that a request or response refers to. */
export interface ApiItem {
  readonly group?: string | undefined
  /** The topic name, or the topic id if the name is unknown. */
  readonly topic?: string | undefined
  readonly topicId?: string | undefined
  readonly partition?: number | undefined
  readonly resourceType?: number
  readonly resourceName?: string
}

/** Failed items and their error codes, by `itemKey`. */
export type Failures = Map<string, { readonly item: ApiItem; readonly code: number }>

export type TopicNames = (topicId: string) => string | undefined

const TOPIC_RESOURCE = 2
const GROUP_RESOURCE = 32

export function itemKey({ group, topic, partition, resourceType, resourceName }: ApiItem): string {
  return JSON.stringify([group, topic, partition, resourceType, resourceName])
}

/** Returns the group named in a request's top-level fields, if any, as an ApiItem. */
export function rootOf(request: ApiBody): ApiItem {
  return { group: request.groupId || (request.keyType === 0 && request.key) || undefined }
}

/** Converts a list element to an ApiItem. Field names vary by API, and some elements are plain values. */
function within(outer: ApiItem, level: ListLevel, element: ApiBody | string | number, nameOf: TopicNames): ApiItem {
  if (typeof element !== 'object') return { ...outer, [level]: element }
  switch (level) {
    case 'group':
      return { group: element.groupId ?? element.key }
    case 'topic': {
      const topicId = element.topicId === ZERO_UUID ? undefined : element.topicId
      const name = element.name || element.topic || element.topicName
      return { ...outer, topicId, topic: name || (topicId === undefined ? '' : (nameOf(topicId) ?? topicId)) }
    }
    case 'partition':
      return {
        ...outer,
        partition: element.partitionIndex ?? element.partition ?? element.index ?? element.partitionId,
      }
    case 'resource': {
      const { resourceType, resourceName } = element
      const ofType = (type: number) => (resourceType === type ? resourceName : undefined)
      return { resourceType, resourceName, topic: ofType(TOPIC_RESOURCE), group: ofType(GROUP_RESOURCE) }
    }
    case 'directory':
      return outer
  }
}

/** Calls `visit` for the message itself and for each element of its lists. */
export function visitItems(
  message: ApiBody,
  [step, ...deeper]: ListPath,
  item: ApiItem,
  nameOf: TopicNames,
  visit: (item: ApiItem, element: ApiBody, isInnermost: boolean) => void,
): void {
  const list: ApiBody[] = step === undefined ? [] : (message[step[0]] ?? [])
  visit(item, message, list.length === 0)
  for (const element of list) visitItems(element, deeper, within(item, step![1], element, nameOf), nameOf, visit)
}

/** Lists the partitions, topics or groups that a request addresses. Returns `[{}]` if it addresses none. */
export function listItems(request: ApiBody, { request: path }: ApiLayout, nameOf: TopicNames): ApiItem[] {
  // The keys of a FindCoordinator request are group ids only if the key type is 0.
  if (request.keyType) return [{}]
  const items: ApiItem[] = []
  visitItems(request, path, rootOf(request), nameOf, (item, _element, isInnermost) => {
    if (isInnermost) items.push(item)
  })
  return items
}

/** A copy of the request without the failed items; null if nothing else is left. */
export function withoutItems(
  request: ApiBody,
  layout: ApiLayout,
  failures: Failures,
  nameOf: TopicNames,
): ApiBody | null {
  const prune = (element: ApiBody, [step, ...deeper]: ListPath, item: ApiItem): ApiBody | null => {
    if (failures.has(itemKey(item))) return null
    if (step === undefined || !element[step[0]]?.length) return element
    const [field, level] = step
    const left = (element[field] as ApiBody[])
      .map(inner => prune(inner, deeper, within(item, level, inner, nameOf)))
      .filter(inner => inner !== null)
    return left.length === 0 ? null : { ...element, [field]: left }
  }
  return prune(request, layout.request, rootOf(request))
}

/** Writes errors into a response. Each failed item's element is replaced, or added if it is missing. */
export function addFailures(
  response: ApiBody,
  root: ApiItem,
  layout: ApiLayout,
  failures: Failures,
  nameOf: TopicNames,
): ApiBody {
  const elements = new Map<string, ApiBody>()
  visitItems(response, layout.response, root, nameOf, (item, element) => elements.set(itemKey(item), element))
  for (const { item, code } of failures.values()) {
    let element = response
    let reached = root
    for (const [field, level] of layout.response) {
      if (level !== 'resource' && item[level as keyof ApiItem] === undefined) {
        element[field] = []
        break
      }
      const added = elementOf(item)
      reached = within(reached, level, added, nameOf)
      const key = itemKey(reached)
      if (!elements.has(key)) {
        elements.set(key, added)
        element[field] ??= []
        element[field].push(added)
      }
      element = elements.get(key)!
    }
    Object.assign(element, layout.failed, { errorCode: code, partitionErrorCode: code, errorMessage: null })
  }
  return response
}

/**
 * Builds the response element for a group, topic or partition. APIs name the same field differently, so this sets all
 * the names. The encoder ignores those that its API does not have.
 */
function elementOf(item: ApiItem): ApiBody {
  const { group, topic, partition } = item
  const ofPartition = { index: partition, partitionIndex: partition, partitionId: partition }
  return { ...item, ...ofPartition, groupId: group, key: group, name: topic, topicName: topic }
}
