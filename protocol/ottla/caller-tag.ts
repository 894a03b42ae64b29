/**
 * A private tagged field of DescribeAcls, with which a client asks for the principal and the address that the
 * authorizer sees. A client cannot work them out, because of mapping rules, tokens and address translation.
 */

import { message, string } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

const Caller = message({
  name: 'Caller',
  versions: '0',
  flexible: '0+',
  fields: { principal: string, address: string },
})

export const CALLER_TAG = privateMessageTag(30_000, Caller)
