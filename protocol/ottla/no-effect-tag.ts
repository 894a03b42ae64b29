/**
 * A private tagged field of DescribeConfigs, with which a client asks which configs have no effect on this node. The
 * answer covers the config keys that the request's first resource names. Apache Kafka ignores the field.
 */

import { array, bool, message, string, struct } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

const NoEffects = message({
  name: 'NoEffects',
  versions: '0',
  flexible: '0+',
  fields: { options: array(struct({ name: string, reason: string.nullable(), mayApplyAtStart: bool })) },
})

export const NO_EFFECT_TAG = privateMessageTag(30_000, NoEffects)
