/** Private tagged fields of DescribeCluster, with which the doctor learns what a broker has lately refused. */

import { array, bool, type DecodedFields, int16, int32, message, string, struct } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

const Report = message({
  name: 'Refusals',
  versions: '0',
  flexible: '0+',
  fields: {
    /** One entry for each topic, API and error code. The client gets only the topics that it may describe. */
    refusals: array(
      struct({
        topic: string,
        /** True for Produce, and false for Fetch. */
        isWrite: bool,
        errorCode: int16,
        count: int32,
        /** The time since the last refusal. The other fields below describe that one too. */
        ageMs: int32,
        /** Whether the broker has since accepted records of the topic, or delivered some after a refused Fetch. */
        hasSucceededSince: bool,
        /** Whether the refused client has the principal of the one that asks. */
        isOwn: bool,
        /** Empty unless the client that asks may describe the cluster. */
        principal: string,
      }),
    ),
  },
})

export type ReportedRefusal = DecodedFields<typeof Report.fields>['refusals'][number]

export const REFUSALS_TAG = privateMessageTag(30_041, Report)

const ProducerRefusal = message({
  name: 'ProducerRefusal',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The time since the broker has last refused a new producer at its limit of producers. */
    ageMs: int32,
  },
})

/** Comes with `REFUSALS_TAG`, which cannot tell this cause of NOT_ENOUGH_REPLICAS from the others. */
export const PRODUCER_REFUSAL_TAG = privateMessageTag(30_042, ProducerRefusal)
