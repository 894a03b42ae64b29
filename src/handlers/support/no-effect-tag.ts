/**
 * A private tagged field of DescribeConfigs, in which a node says which options have no effect in it. The answer covers
 * the keys that the first resource of the request names. Apache Kafka ignores the question.
 */
import type { DescribeConfigsRequest } from '#protocol/messages/describe-configs.js'
import { array, bool, message, string, struct } from '#protocol/schema.js'
import { privateMessageTag, type Tagged } from '../../base/private-tag.js'
import { scopeOfResourceType } from '../../config/alter.js'
import type { NodeConfig } from '../../config/broker-config.js'
import { findNoEffect } from '../../config/warnings.js'

/** The number of keys that are examined. It is well above the number of all options. */
const KEYS_MAX = 2000

const NoEffects = message({
  name: 'NoEffects',
  versions: '0',
  flexible: '0+',
  fields: { options: array(struct({ name: string, reason: string.nullable(), mayApplyAtStart: bool })) },
})

export const NO_EFFECT_TAG = privateMessageTag(30_000, NoEffects)

/** Answers the question of the tag, if the request has it. The answer is the same for all clients and resources. */
export function reportNoEffects(request: DescribeConfigsRequest, node: NodeConfig): Tagged {
  const [resource] = request.resources
  const scope = resource === undefined ? null : scopeOfResourceType(resource.resourceType)
  if (!NO_EFFECT_TAG.isIn(request) || scope === null) return {}
  const options = (resource!.configurationKeys ?? []).slice(0, KEYS_MAX).flatMap(name => {
    const found = findNoEffect(scope, name, node)
    return found === null ? [] : [{ name, ...found }]
  })
  return NO_EFFECT_TAG.write({ options })
}
