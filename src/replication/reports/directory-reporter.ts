import { ErrorCode, errorName } from '#protocol/errors.js'
import {
  AssignReplicasToDirs,
  type AssignReplicasToDirsRequest,
  type AssignReplicasToDirsResponse,
} from '#protocol/messages/assign-replicas-to-dirs.js'
import { doubling } from '../../base/back-off.js'
import { groupBy } from '../../base/lists.js'
import type { Logger } from '../../runtime/ports.js'
import { partitionKey, type ReportOutcome, type ReportRules } from './controller-outbox.js'
import { OutboxDriver, type ReporterParts } from './outbox-driver.js'

/** The log directory of a replica on this broker. */
export interface DirectoryAssignment {
  readonly topicId: string
  readonly partition: number
  readonly directoryId: string
}

export interface AssignmentReport {
  readonly item: DirectoryAssignment
  readonly request: Pick<AssignReplicasToDirsRequest, 'directories'>
  readonly response: AssignReplicasToDirsResponse
  readonly result: number
}

/** Errors that are not retried: the replica is gone, or cannot be handed over because no other replica can lead. */
const FINAL_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
])

export const DIRECTORY_REPORT: ReportRules<AssignmentReport> = {
  apiName: AssignReplicasToDirs.name,
  itemsMax: 2250,
  backOff: doubling(100, 10_000),
  buildRequest: assignments => ({
    directories: [...groupBy(assignments, ({ directoryId }) => directoryId)].map(([id, inDirectory]) => ({
      id,
      topics: [...groupBy(inDirectory, ({ topicId }) => topicId)].map(([topicId, inTopic]) => ({
        topicId,
        partitions: inTopic.map(({ partition }) => ({ partitionIndex: partition })),
      })),
    })),
  }),
  indexResults(response) {
    const codes = new Map<string, number>()
    for (const { id, topics } of response.directories) {
      for (const { topicId, partitions } of topics) {
        for (const { partitionIndex, errorCode } of partitions) {
          codes.set(`${partitionKey(topicId, partitionIndex)}:${id}`, errorCode)
        }
      }
    }
    return ({ topicId, partition, directoryId }) => codes.get(`${partitionKey(topicId, partition)}:${directoryId}`)
  },
  classify: code => (code === ErrorCode.NONE ? 'settled' : FINAL_ERRORS.has(code) ? 'dropped' : 'failed'),
}

/** Tells the controller which log directory each replica is in (KIP-858). Only the latest directory is sent. */
export class DirectoryReporter {
  readonly #outbox: OutboxDriver<AssignmentReport>
  readonly #callbacks = new Map<DirectoryAssignment, (isKnown: boolean) => void>()

  constructor({ nodeId, brokerEpoch, controller, clock, logger }: ReporterParts) {
    const send = ({ directories }: AssignmentReport['request']) => {
      const request = { directories, brokerId: nodeId, brokerEpoch: brokerEpoch() }
      // The controller refuses requests of unregistered brokers, so try later.
      return request.brokerEpoch < 0 ? null : controller.call(AssignReplicasToDirs, request, Infinity)
    }
    const onOutcome = (outcome: ReportOutcome<AssignmentReport>) => this.#onOutcome(outcome, logger)
    this.#outbox = new OutboxDriver({ rules: DIRECTORY_REPORT, clock, logger, send, onOutcome })
  }

  /**
   * Reports a replica's directory to the controller. Calls `done(true)` when the report is accepted. Calls
   * `done(false)` if it is permanently rejected or replaced by a newer report.
   */
  report(assignment: DirectoryAssignment, done?: (isKnown: boolean) => void): void {
    if (done !== undefined) this.#callbacks.set(assignment, done)
    this.#outbox.submit(assignment)
  }

  close(): void {
    this.#outbox.close()
    this.#callbacks.clear()
  }

  #onOutcome(outcome: ReportOutcome<AssignmentReport>, logger: Logger): void {
    if (outcome.type === 'refused') {
      logger.error({ code: errorName(outcome.errorCode as ErrorCode) }, 'the controller refuses AssignReplicasToDirs')
    } else if (outcome.type === 'failed') {
      // Retry without logging. If a replica's old directory is gone, the controller accepts the new one only after a
      // heartbeat has shown that the partition's leader is alive.
      if (outcome.result === ErrorCode.LEADER_NOT_AVAILABLE) return
      const code = outcome.result === undefined ? null : errorName(outcome.result as ErrorCode)
      logger.error({ ...outcome.item, code }, 'the controller rejected the directory of a replica; retrying')
    } else {
      const done = this.#callbacks.get(outcome.item)
      this.#callbacks.delete(outcome.item)
      done?.(outcome.type === 'settled')
    }
  }
}
