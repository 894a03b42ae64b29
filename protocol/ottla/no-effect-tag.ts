/**
 * A private tagged field of DescribeConfigs, with which a client asks which configs have no effect on this node. The
 * answer covers the config keys that the request's first resource names. Apache Kafka ignores the field.
 */

import { scopeOfResourceType } from '#src/config/alter.js'
import type { NodeConfig } from '#src/config/broker-config.js'
import { findNoEffect } from '#src/config/warnings.js'
import type { DescribeConfigsRequest } from '../messages/describe-configs.js'
import { array, bool, message, string, struct } from '../schema.js'
import { privateMessageTag, type Tagged } from './private-tag.js'

/** The maximum number of keys that are examined in one request. It is well above the number of existing configs. */
const KEYS_MAX = 2000

const NoEffects = message({
  name: 'NoEffects',
  versions: '0',
  flexible: '0+',
  fields: { options: array(struct({ name: string, reason: string.nullable(), mayApplyAtStart: bool })) },
})

export const NO_EFFECT_TAG = privateMessageTag(30_000, NoEffects)

/**
 * Returns the tagged field that lists the configs without effect, if the request asks for it. The list does not depend
 * on the client or on the resource's name.
 */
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
