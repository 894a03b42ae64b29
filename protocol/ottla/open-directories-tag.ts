/**
 * A private tagged field that reports the directories whose data every user of a node's machine can read. A broker adds
 * it to DescribeLogDirs. Clients cannot reach controllers, so the active one collects their reports for DescribeQuorum.
 */

import { array, bool, type DecodedFields, int32, message, string, struct } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

const Question = message({
  name: 'OpenDirectoriesQuestion',
  versions: '0',
  flexible: '0+',
  /** The voters that the receiver asks in turn. It always reports its own directories. */
  fields: { voters: array(int32) },
})

const Report = message({
  name: 'OpenDirectories',
  versions: '0',
  flexible: '0+',
  fields: {
    directories: array(
      struct({
        nodeId: int32,
        path: string,
        /** Whether the directory has the setgid bit, so that its group must keep its access. */
        isShared: bool,
        /** Whether the directory belongs to the node's user. */
        isOwn: bool,
      }),
    ),
  },
})

export type OpenDirectory = DecodedFields<typeof Report.fields>['directories'][number]

export const OPEN_QUESTION_TAG = privateMessageTag(30_050, Question)
export const OPEN_DIRECTORIES_TAG = privateMessageTag(30_050, Report)
