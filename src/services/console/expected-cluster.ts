/**
 * Refuses requests that were prepared for another cluster. The cluster behind an address can change while a browser tab
 * stays open, for example with a port forward. A tab therefore names its cluster in each request, in a header such as
 * `ottla-cluster: name=staging&id=abc`. A field that is absent is not checked, so scripts need no header.
 */

import { HttpError } from '../../base/http.js'
import {
  type ClusterIdentity,
  type ClusterTraits,
  findOtherCluster,
  isOtherCluster,
} from '../../kafka-client/cluster-identity.js'
import { pause } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import type { HttpRequest } from '../http/route.js'
import type { ConsoleContext } from './route.js'

/** How long a read waits for the cluster id. Some reads, such as those of schemas, must work without the brokers. */
const READ_WAIT_MS: Millis = 500

/** Checks the name, because a standby or a restored cluster may have the same id as the original. */
export function expectClusterName(request: HttpRequest, name: string | null = null): void {
  const expected = readExpected(request, 'name')
  if (expected !== null && expected !== (name ?? '')) throw otherCluster()
}

/**
 * Checks the id and the traits. `ottla console` asks its brokers each time, because they may have been replaced. If
 * they do not respond, a change fails and a read continues.
 */
export async function expectClusterId(request: HttpRequest, context: ConsoleContext, isReading: boolean) {
  const expected = readExpected(request, 'id')
  if (expected === null) return
  const matches = servesCluster(context, { clusterId: expected, traits: readExpectedTraits(request) })
  const mayContinue = isReading
    ? Promise.race([matches.catch(() => true), pause(READ_WAIT_MS).then(() => true)])
    : matches
  if (!(await mayContinue)) throw otherCluster()
}

async function servesCluster({ node, client }: ConsoleContext, expected: ClusterIdentity): Promise<boolean> {
  if (node === null) return (await findOtherCluster(client, expected)) === null
  return !isOtherCluster(expected, { clusterId: node.clusterId, traits: traitsOfNode(node) })
}

export function traitsOfNode({ parts }: NonNullable<ConsoleContext['node']>): ClusterTraits {
  const foundedMs = parts?.quorum.foundedMs ?? null
  return foundedMs === null ? {} : { foundedMs }
}

function readExpectedTraits(request: HttpRequest): ClusterTraits {
  const foundedMs = readExpected(request, 'foundedMs')
  const offsetsTopicId = readExpected(request, 'offsetsTopicId')
  return { ...(foundedMs && { foundedMs: Number(foundedMs) }), ...(offsetsTopicId && { offsetsTopicId }) }
}

function readExpected(request: HttpRequest, field: 'name' | 'id' | keyof ClusterTraits): string | null {
  return new URLSearchParams(request.header('ottla-cluster')).get(field)
}

function otherCluster(): HttpError {
  return new HttpError(412, 'This console now serves another cluster. Nothing was changed. Reload the page.')
}
