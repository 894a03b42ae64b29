/**
 * Recorded requests to Kafka's active controller (4.4), with its responses and the records that it wrote. The handlers
 * of Ottla, on a controller in the same state, must produce the same. The brokers exist only in the recording. If
 * records come from a set of partitions, Kafka writes them in the order of a hash table, so the order matters only
 * between types of records. Kafka's tool of 4.3 cannot print the record for an unregistered controller, so that one was
 * added by hand.
 *
 * Intended differences, which the recordings leave out:
 * - When a fenced broker wants to stop, Kafka fences it again. It also stores an empty list of cordoned directories
 *   that the broker reports for the first time.
 * - Kafka keeps the session of a broker that may stop: its next process must wait until the session expires.
 * - Kafka keeps a replica in addingReplicas even if a new reassignment does not contain it.
 * - After an unknown leader recovery state Kafka's controller resigns; here the request is invalid.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { ApiError, errorName } from '#protocol/errors.js'
import { APIS } from '#protocol/messages/index.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { controllerHandlers } from '#src/handlers/controller.js'
import { ResourceType } from '#src/metadata/image.js'
import { OWN_PRODUCER_ID_MIN } from '#src/metadata/producer-id-range.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { errorResponse } from '#src/request/error-response.js'
import type { Handler } from '#src/request/handler.js'
import { visibleNames } from '../../support/system/visible-names.js'
import { sourceFolder } from '../../support/transcript.js'
import { call, TestCluster } from '../handlers/admin-support.js'
import {
  asKafkaShowsIt,
  inAnyOrder,
  type Json,
  ordered,
  plain,
  type ShownRecord,
  withoutStrangers,
} from './kafka-records.js'

interface Step {
  readonly about: string
  readonly api: string
  readonly version: number
  /** A text that starts with $ is a saved value. */
  readonly request: Json
  /** Values of the response to save: name and path. */
  readonly save?: Readonly<Record<string, string>>
  readonly answer: Json
  readonly records: readonly ShownRecord[]
}

const folder = sourceFolder(import.meta.url, 'kafka')

/** How the recorded clusters were formatted, according to the name of the recording. */
const formats: readonly (readonly [suffix: string, metadataVersion: number, elr: number])[] = [
  ['-at-3.5', 11, 0],
  ['-at-3.9', 21, 0],
  ['-without-elr', 33, 0],
  ['', 33, 1],
]

for (const name of visibleNames(folder).sort()) {
  const about = name.replace(/\.jsonl\.gz$/, '')
  const [, metadataVersion, elr] = formats.find(([suffix]) => about.endsWith(suffix))!
  test(`the responses and records are those of Kafka's controller: ${about.replaceAll('-', ' ')}`, async () => {
    const side = new Side()
    const cluster = controllerOnItsOwn(metadataVersion, elr)
    const steps = gunzipSync(readFileSync(new URL(name, folder)))
      .toString()
      .trimEnd()
      .split('\n')
    for (const line of steps) await check(cluster, side, JSON.parse(line, inOwnRange) as Step)
  })
}

/** Kafka counts producer ids from 0, and our controller from the start of its own range. */
function inOwnRange(this: { errorCode?: number }, key: string, value: Json): Json {
  const isId = key === 'nextProducerId' || (key === 'producerIdStart' && this.errorCode === 0)
  return isId ? OWN_PRODUCER_ID_MIN + Number(value) : value
}

/** A controller without broker role, in the state at the start of a recording. */
function controllerOnItsOwn(metadataVersion: number, elr: number): TestCluster {
  const options = {
    'default.replication.factor': '3',
    'min.insync.replicas': '2',
    'broker.session.timeout.ms': '120000',
    'auto.leader.rebalance.enable': 'false',
  }
  const cluster = new TestCluster({ metadataVersion, elr, options }, [])
  const minIsr = { resourceType: ResourceType.BROKER, resourceName: '', name: 'min.insync.replicas', value: '2' }
  if (elr > 0) cluster.controller.append([{ type: 'ConfigRecord', version: 0, value: minIsr }])
  const ids = { brokerId: -1, brokerEpoch: -1, nextProducerId: OWN_PRODUCER_ID_MIN }
  cluster.controller.append([{ type: 'ProducerIdsRecord', version: 0, value: ids }])
  // Start high enough that the stale broker epochs of the recording are below all real ones.
  const noOp: MetadataRecord = { type: 'NoOpRecord', version: 0, value: {} }
  cluster.controller.append(Array.from({ length: 10 }, () => noOp))
  return cluster
}

/** Maps the ids of both sides to names. */
class Side {
  readonly ours = new Map<string, Json>()
  readonly kafkas = new Map<string, Json>()
}

async function check(cluster: TestCluster, side: Side, step: Step): Promise<void> {
  const from = cluster.controller.log.length
  const answer = plain(await ask(cluster, step, filledIn(step.request, side.ours)))
  // Ottla's own marks use a resource type that Kafka never writes.
  const isMark = ({ type, value }: MetadataRecord) =>
    type === 'ConfigRecord' && value.resourceType === ResourceType.BROKER_LOGGER
  const records = cluster.controller.log
    .slice(from)
    .filter(record => !isMark(record))
    .map(record => withoutStrangers(asKafkaShowsIt(record)))
  for (const [name, place] of Object.entries(step.save ?? {})) {
    side.ours.set(name, at(answer, place))
    side.kafkas.set(name, at(step.answer, place))
  }
  const about = `${step.about}: ${JSON.stringify(step.request).slice(0, 300)}`
  assert.deepEqual(settled(named(answer, side.ours)), settled(named(comparable(step.answer), side.kafkas)), about)
  assert.deepEqual(
    ordered(named(records, side.ours)),
    ordered(named(step.records.map(withoutStrangers), side.kafkas)),
    about,
  )
}

async function ask(cluster: TestCluster, { api: apiName, version }: Step, request: Json): Promise<object> {
  const api = APIS.find(({ name }) => name === apiName)!
  const handler = controllerHandlers.find(one => one.api.key === api.key) as Handler<unknown>
  const services = { controller: cluster, config: cluster.config, upgradeKRaftVersion: async () => {} }
  const options = { apiVersion: version, listenerKind: 'controller' } as const
  try {
    return comparable((await call(api, handler, services, request as never, options)) as Json) as object
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    const message = error.message === errorName(error.code) ? null : error.message
    const failed = { api, handle: () => errorResponse(api, version, request, error.code, message) }
    return comparable((await call(api, failed, {}, request as never, options)) as Json) as object
  }
}

/** Removes the options of new topics, which another test compares, and irrelevant defaults. */
function comparable(answer: Json): Json {
  return JSON.parse(JSON.stringify(answer), (key, value) => {
    if (value === ZERO_UUID || key === 'topicConfigErrorCode' || (key === 'results' && value.length === 0))
      return undefined
    return key === 'configs' ? [] : value
  })
}

/** A response about all topics is in the order of a hash table. */
function settled(answer: Json): Json {
  return JSON.parse(JSON.stringify(answer), (key, value) => {
    return ['topics', 'responses', 'replicaElectionResults', 'partitionResult'].includes(key)
      ? inAnyOrder(value)
      : value
  })
}

function at(value: Json, place: string): Json {
  let found = value
  for (const key of place.split('/').slice(1)) found = (found as Record<string, Json>)[key]!
  return found
}

function filledIn(value: Json, saved: ReadonlyMap<string, Json>): Json {
  return JSON.parse(JSON.stringify(value), (_key, item) => {
    return typeof item === 'string' && item.startsWith('$') ? saved.get(item.slice(1)) : item
  })
}

/** Replaces broker epochs and topic ids by names. An unknown epoch or id is a new one. */
function named<Value extends Json>(value: Value, saved: ReadonlyMap<string, Json>): Value {
  const names = new Map([...saved].map(([name, item]) => [item, `$${name}`]))
  return JSON.parse(JSON.stringify(value), (key, item) => {
    if (key === 'brokerEpoch' && item !== -1) return names.get(item) ?? 'another'
    return key === 'topicId' && item !== ZERO_UUID ? (names.get(item) ?? 'another') : item
  })
}
