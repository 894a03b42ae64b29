import { ErrorCode } from '#protocol/errors.js'
import type { TopicsImage } from '../../../metadata/image.js'
import { errorResponse } from '../../../request/error-response.js'
import { type ApiBody, type ClientRequest, passes } from '../../../services/trace/client-request.js'
import {
  type ApiItem,
  addFailures,
  type Failures,
  itemKey,
  listItems,
  rootOf,
  type TopicNames,
  withoutItems,
} from '../../../services/trace/items.js'
import { type ApiLayout, hasLevel, layoutOf } from '../../../services/trace/layouts.js'
import type { ActiveFault } from './fault-list.js'
import type { Effect, FaultRule } from './fault-rule.js'

/** The combined effect of all faults on one request. */
export interface FaultPlan {
  readonly hits: readonly ActiveFault[]
  /** The effect of the last fault that hit, or null. It is a delay only if no fault with another effect hit. */
  readonly effect: Effect | null
  /** If set, this response is sent, and the node never sees the request. */
  readonly response?: ApiBody
  /** If set, the node gets this request instead of the original one. */
  readonly request?: ApiBody
  /** Adds the injected errors to the node's response. */
  readonly amend?: (response: ApiBody) => ApiBody
}

/** The plan for a Fetch whose session is unknown. The error makes the client send its full list of partitions. */
export const NEW_SESSION: FaultPlan = {
  hits: [],
  effect: null,
  response: { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND },
}

/** Decides which of the faults hit a request, and counts their hits. */
export function planFaults(
  request: ClientRequest,
  body: ApiBody,
  candidates: readonly ActiveFault[],
  topics: TopicsImage,
): FaultPlan {
  const { api, version } = request
  const layout = layoutOf(api, version)
  const nameOf: TopicNames = id => topics.byId(id)?.name
  const named = asksForAllTopics(request, body)
    ? [{}, ...Array.from(topics.all(), ({ name, id }) => ({ topic: name, topicId: id }))]
    : listItems(body, layout, nameOf)
  const hits: ActiveFault[] = []
  const failures: Failures = new Map()
  let effect: Effect | null = null
  for (const fault of candidates) {
    const { rule } = fault
    const isPartial = failsItems(rule, layout) || (rule.effect === 'error' && failures.size > 0)
    const matched = matching(named, rule, layout, topics)
    const items = isPartial ? failable(matched, rule, layout).filter(item => !failures.has(itemKey(item))) : matched
    if (items.length === 0 || !fault.tryHit()) continue
    hits.push(fault)
    if (effect === null || rule.effect !== 'delay') effect = rule.effect
    if (isPartial) for (const item of items) failures.set(itemKey(item), { item, code: rule.code })
    else if (rule.effect === 'error')
      return { hits, effect, response: errorResponse(api, version, body, rule.code, null) }
    else if (rule.effect !== 'delay') break
  }
  if (failures.size === 0) return { hits, effect }
  const root = rootOf(body)
  const amend = (response: ApiBody) => addFailures(response, root, layout, failures, nameOf)
  // Forward a Metadata request even if all its topics fail, because clients need the list of brokers.
  const rest =
    withoutItems(body, layout, failures, nameOf) ?? (api.name === 'Metadata' ? { ...body, topics: [] } : null)
  if (rest === null) return { hits, effect, response: amend({}) }
  // A broker answers a Fetch at once if any partition fails. The node does not see the partitions with injected errors,
  // so set maxWaitMs to 0 to get the same effect.
  return { hits, effect, amend, request: api.name === 'Fetch' ? { ...rest, maxWaitMs: 0 } : rest }
}

function asksForAllTopics({ api, version }: ClientRequest, { topics }: ApiBody): boolean {
  return api.name === 'Metadata' && (topics === null || (version === 0 && topics.length === 0))
}

function hasTopicFilter({ topic, partition }: FaultRule): boolean {
  return topic !== undefined || partition !== undefined
}

/** Whether a rule's error applies to single topics, partitions or groups instead of the whole request. */
function failsItems(rule: FaultRule, { response, isInnerError }: ApiLayout): boolean {
  if (rule.effect !== 'error' || response.length === 0) return false
  if (hasTopicFilter(rule) || isInnerError?.(rule.code) === true) return true
  return rule.group !== undefined && (hasLevel(response, 'group') || hasLevel(response, 'resource'))
}

function matching(items: readonly ApiItem[], rule: FaultRule, layout: ApiLayout, topics: TopicsImage): ApiItem[] {
  const { partition } = rule
  const found = items.filter(({ group, topic }) => passes(rule.group, group) && passes(rule.topic, topic))
  if (partition === undefined) return found
  if (layout.outerErrors !== 'topic') return found.filter(item => item.partition === partition)
  // This request names only topics, so it matches a partition filter if the topic has that partition.
  return found.flatMap(item => (topics.partition(item.topic ?? '', partition) ? [{ ...item, partition }] : []))
}

/** Keeps only the topics, partitions or groups for which the response has an error code field. */
function failable(
  items: readonly ApiItem[],
  rule: FaultRule,
  { response, outerErrors, isInnerError }: ApiLayout,
): ApiItem[] {
  if (outerErrors === 'group' && !hasTopicFilter(rule) && !isInnerError?.(rule.code)) {
    return items.map(({ group }) => ({ group }))
  }
  const level = outerErrors === 'topic' ? 'topic' : response.at(-1)![1]
  return items.filter(item => item[level === 'resource' ? 'resourceName' : (level as keyof ApiItem)] !== undefined)
}
