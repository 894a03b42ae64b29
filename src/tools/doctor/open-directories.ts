/** Reports the directories whose data every user of a node's machine can read. */

import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { OPEN_DIRECTORIES_TAG, OPEN_QUESTION_TAG } from '#protocol/ottla/open-directories-tag.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import { closingCommand } from '../../base/closing-command.js'
import { QUORUM_REQUEST } from '../../kafka-client/admin/quorum.js'
import { PeerError } from '../../peers/peer.js'
import type { BrokerLink } from './connect.js'
import { CheckSkipped, type Finding, newWarning } from './finding.js'

/** Returns the findings about one node, from a response that may cover several. */
export function openDirectoryFindings(nodeId: number, response: Tagged): Finding[] {
  const open = OPEN_DIRECTORIES_TAG.read(response)?.directories.filter(one => one.nodeId === nodeId) ?? []
  if (open.length === 0) return []
  // This command must run on the node's machine, so it goes into the text and not into `commands`.
  const command = open.map(one => closingCommand(one.path, one)).join('; ')
  return [
    newWarning('open-directory', {
      problem:
        `Every user on the machine of node ${nodeId} can read or replace its data in ` +
        `${open.map(one => one.path).join(', ')}.`,
      fix: `On that machine, run \`${command}\`. If another user needs these files, share them with a group instead.`,
    }),
  ]
}

/** Asks the active controller about the directories of controllers, which a client cannot ask itself. */
export async function examineControllerDirectories({ peer }: BrokerLink, voters: number[]): Promise<Finding[]> {
  try {
    const response = await peer.send(DescribeQuorum, 1, { ...QUORUM_REQUEST, ...OPEN_QUESTION_TAG.write({ voters }) })
    return voters.flatMap(id => openDirectoryFindings(id, response))
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    throw new CheckSkipped(`cannot check the directories of the controllers: ${error.message}`)
  }
}
