import type { DescribeConfigsRequest } from '#protocol/messages/describe-configs.js'
import { NO_EFFECT_TAG } from '#protocol/ottla/no-effect-tag.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import { scopeOfResourceType } from '../../config/alter.js'
import type { NodeConfig } from '../../config/broker-config.js'
import { findNoEffect } from '../../config/warnings.js'

/** The maximum number of keys that are examined in one request. It is well above the number of existing configs. */
const KEYS_MAX = 2000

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
