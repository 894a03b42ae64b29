import { metaPropertiesName } from '#storage/meta-properties.js'
import { OperationError, RefusedError } from '../../../base/errors.js'
import type { Broker } from '../../../broker/create-broker.js'
import type { NodeParts } from '../../../broker/node-parts.js'
import type { BrokerPorts } from '../../../broker/ports.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { tieringSettingsOf } from '../../../config/tiering/tiering-settings.js'
import type { MetadataImage } from '../../../metadata/image.js'
import { parseDuration } from '../../../runtime/duration.js'
import { demotingLogger } from '../../../runtime/logger.js'
import { whileAlive } from '../../../runtime/node/real-next-tick.js'
import type { Logger } from '../../../runtime/ports.js'
import { printable } from '../../../runtime/text.js'
import { Continuity, endOldSessions, type SavedPartitions, savePartitions, type Until } from './continuity.js'
import { DiscardedTopics } from './discarded-topics.js'
import type { LifecycleControls, Snapshot } from './lifecycle-types.js'
import type { NodeSet } from './node-set.js'
import { RestartGate } from './restart-gate.js'
import { restoreFiles, type SavedFiles, saveFiles, withQueuedWrites } from './saved-files.js'
import { restoreObjects, type SavedObjects, saveObjects } from './saved-objects.js'
import { newestImage, nextTurn, settle, settleReplication } from './settle.js'
import { VirtualTime } from './virtual-time.js'

/** How long one step of a restore may wait for the nodes. */
const STEP_MS_MAX = 60_000

interface SavedState {
  readonly number: number
  readonly files: SavedFiles
  readonly objects: SavedObjects
  readonly partitions: SavedPartitions
  readonly restoreTime: () => void
  readonly startNodes: () => Promise<void>
}

export interface LifecycleOptions extends Pick<BrokerPorts, 'clock' | 'disk'> {
  readonly nodes: NodeSet
  readonly isVirtual: boolean
  /** The temporary folder of tiered storage, if any. It is the only kind of object store that snapshots include. */
  readonly temporaryStore?: string | undefined
  /** Called when a restore begins, before the nodes are killed. */
  readonly onRestore: () => void
  /** Called when a restore ends, before clients reach the new nodes. */
  readonly onRestored: () => void
}

/**
 * The clock, snapshots and resets. A snapshot is a copy of the files of all nodes. A restore kills the nodes, puts the
 * files back and starts new nodes, so no state in memory can leak into the next test. A reset restores the snapshot
 * that was taken at the start.
 */
export class Lifecycle implements LifecycleControls {
  readonly #options: LifecycleOptions
  readonly #time: VirtualTime
  readonly #gate = new RestartGate()
  readonly #continuity = new Continuity()
  readonly #discardedTopics = new DiscardedTopics()
  readonly #snapshots = new WeakMap<Snapshot, SavedState>()
  /** Maps each node id to a getter for the node's latest metadata. The getter still works after the node stops. */
  readonly #images = new Map<number, () => MetadataImage>()
  /** The state to which `reset` returns, or the error that prevented saving it. */
  #initial: SavedState | Error = new RefusedError('the broker has not started yet')
  #keptDirectory: string | null = null
  #hasKeptStore = false
  #last: Promise<void> | null = null
  #isRestoring = false
  #isClosed = false

  constructor(options: LifecycleOptions) {
    this.#options = options
    this.#time = new VirtualTime(options.clock, () => this.#serving)
  }

  /** Resolves when all calls so far have ended; null if none is in progress. */
  get busy(): Promise<void> | null {
    return this.#last
  }

  /** Disables resets if a directory has data from an earlier run. Call it before new directories are formatted. */
  protectKeptData(directories: readonly string[]): void {
    this.#keptDirectory ??= directories.find(path => this.#options.disk.exists(`${path}/${metaPropertiesName}`)) ?? null
  }

  portsOf(config: BrokerConfig, ports: BrokerPorts): BrokerPorts {
    const { node } = config
    const store = tieringSettingsOf(config)?.location
    if (store !== undefined)
      this.#hasKeptStore ||= store.kind !== 'folder' || store.path !== this.#options.temporaryStore
    const isPlaintext = node.listeners.every(({ securityProtocol }) => securityProtocol === 'PLAINTEXT')
    return {
      ...ports,
      formerTopics: this.#discardedTopics,
      network: this.#gate.networkOf(node.nodeId, ports.network, isPlaintext),
      logger: restoreLogger(ports.logger, () => this.#gate.isShut),
      ...(this.#options.isVirtual ? { dataClock: this.#time.clock } : {}),
    }
  }

  /** Starts a broker. It must have been created with the network, clock and logger that `portsOf` returns. */
  start(broker: Broker): Promise<void> {
    const started = broker.start()
    const { parts, nodeId } = broker
    if (parts === null) return started
    const previous = this.#images.get(nodeId)
    if (previous !== undefined) this.#continuity.remember(previous())
    this.#images.set(nodeId, parts.image)
    if (this.#isRestoring) endOldSessions(parts, () => this.#isRestoring)
    return started
  }

  /** Saves the state to which `reset` returns. */
  saveInitial(): void {
    try {
      this.#initial = this.#save()
    } catch (error) {
      this.#initial = error as Error
    }
  }

  /** Refuses further calls, and waits for the queued ones to finish. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#last
    this.#initial = new RefusedError('the broker is closed')
    this.#images.clear()
  }

  readonly clock: LifecycleControls['clock'] = {
    now: () => this.#time.clock.wallTime(),
    advance: duration =>
      this.#inOrder('clock.advance', () => {
        const ms = Math.round(parseDuration(duration, 'clock.advance'))
        if (!this.#options.isVirtual) {
          throw new RefusedError(
            "the clock is real; start with clock: 'virtual', --clock virtual or OTTLA_CLOCK=virtual",
          )
        }
        this.#expectWholeCluster()
        return this.#time.advance(ms)
      }),
  }

  readonly reset = (): Promise<void> =>
    this.#inOrder('reset', () => {
      if (this.#initial instanceof Error) throw this.#initial
      return this.#restore(this.#initial)
    })

  readonly snapshot = (): Promise<Snapshot> =>
    this.#inOrder('snapshot', async () => {
      await settleReplication(this.#options.clock, this.#serving, 'leaders')
      const state = this.#save()
      const bytes = [...state.objects.values()].reduce((sum, { length }) => sum + length, state.files.bytes)
      const snapshot = Object.freeze({ bytes })
      this.#snapshots.set(snapshot, state)
      return snapshot
    })

  readonly restore = (snapshot: Snapshot): Promise<void> =>
    this.#inOrder('restore', () => {
      const state = this.#snapshots.get(snapshot)
      if (state !== undefined) return this.#restore(state)
      throw new TypeError('restore: allowed is the result of `await snapshot()` of the same broker or cluster')
    })

  /**
   * Stops or kills a standalone broker. The call is queued with resets, so it never runs while one restarts the broker.
   */
  stopAlone(name: 'stop' | 'kill', stop: () => Promise<void>): Promise<void> {
    return this.#inOrder(name, () => {
      // Check for nodes in other processes now, because `reset` cannot detect them once this node is stopped.
      this.#expectWholeCluster()
      if (this.#options.isVirtual) this.#time.beforeStop()
      return stop()
    })
  }

  startAlone(start: () => Promise<void>): Promise<void> {
    return this.#inOrder('start', async () => {
      await start()
      await this.#time.afterStart()
    })
  }

  get #serving(): readonly NodeParts[] {
    return this.#options.nodes.running().flatMap(broker => (broker.isServing ? [broker.parts!] : []))
  }

  async #inOrder<T>(name: string, work: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new RefusedError(`${name}: the broker is closed`)
    const result = whileAlive(() => Promise.resolve(this.#last).then(work))
    const ended = (): void => {
      if (this.#last === last) this.#last = null
    }
    const last = result.then(ended, ended)
    this.#last = last
    try {
      return await result
    } catch (error) {
      throw error instanceof RefusedError ? new RefusedError(`${name}: ${error.message}`) : error
    }
  }

  /**
   * Throws if any node runs in another process, out of reach of these controls. Restoring only some nodes would lose
   * acknowledged records, and advancing only some clocks would make the nodes disagree about the time.
   */
  #expectWholeCluster(): void {
    for (const { image, config, quorum } of this.#serving) {
      const { brokers, controllers } = image().cluster
      const voters = config().node.quorumVoters.map(({ nodeId }) => nodeId)
      const ids = [...brokers.keys(), ...controllers.keys(), ...voters, quorum.leaderPlace.leaderId]
      const other = ids.find(id => id !== -1 && !this.#images.has(id))
      if (other !== undefined) throw new RefusedError(`node ${other} of this cluster runs in another process`)
    }
  }

  #expectReplaceable(): void {
    this.#expectWholeCluster()
    if (this.#hasKeptStore) {
      const remedy = 'a snapshot includes only the temporary store of `tieredStorage: true`'
      throw new RefusedError(`the objects of tiered storage are kept, and could not be put back; ${remedy}`)
    }
    if (this.#keptDirectory === null) return
    const remedy = 'use a new directory, or a temporary one (no dataDirectory, --ephemeral, or a new container)'
    throw new RefusedError(`${printable(this.#keptDirectory)} has data of an earlier run, which is kept; ${remedy}`)
  }

  #save(): SavedState {
    this.#expectReplaceable()
    const { disk, nodes, temporaryStore } = this.#options
    const image = newestImage(this.#serving)
    if (image === undefined) throw new RefusedError('no node is running')
    for (const directory of this.#serving.flatMap(({ directories }) => directories.data)) {
      // Checkpoint the log start offsets, because one that DeleteRecords has moved may not be on disk yet.
      if ([...directory.logs()].some(log => log.hasOwnStart)) directory.checkpoint()
    }
    const open = this.#serving.flatMap(({ directories }) => directories.all)
    const files = saveFiles(withQueuedWrites(disk, open), nodes.directories())
    return {
      number: this.#discardedTopics.noteSnapshot(image),
      files,
      objects: temporaryStore === undefined ? new Map() : saveObjects(disk, temporaryStore, files.bytes),
      partitions: savePartitions(image),
      restoreTime: this.#time.save(),
      startNodes: nodes.save(),
    }
  }

  async #restore(state: SavedState): Promise<void> {
    this.#expectReplaceable()
    const { clock, disk, nodes, temporaryStore, onRestore, onRestored } = this.#options
    this.#gate.shut()
    try {
      onRestore()
      await nodes.kill()
      // Wait one turn of the event loop, in which the killed nodes close their connections and finish scheduled work.
      await nextTurn(clock)
      const images = [...this.#images.values()].map(image => image())
      for (const image of images) this.#continuity.remember(image)
      this.#discardedTopics.noteRestore(state.number, images, this.#continuity.nextLeaderEpoch)
      this.#images.clear()
      restoreFiles(disk, nodes.directories(), state.files)
      if (temporaryStore !== undefined) await restoreObjects(disk, temporaryStore, state.objects)
      state.restoreTime()
      this.#isRestoring = true
      await state.startNodes()
      this.#isRestoring = false
      await this.#continuity.resume(this.#serving, state.partitions, this.#until)
      await settleReplication(clock, this.#serving, 'leaders')
      onRestored()
    } catch (error) {
      // Kill the nodes, so that they do not serve half-restored data. The next restore can start them again.
      await nodes.kill()
      throw error
    } finally {
      this.#isRestoring = false
      await this.#gate.open()
    }
    // Yield to the event loop, so that in-process clients notice their closed connections before the test continues.
    for (let turn = 0; turn < 2; turn++) await nextTurn(clock)
  }

  readonly #until: Until = async (what, holds) => {
    if (await settle(this.#options.clock, STEP_MS_MAX, holds)) return
    throw new OperationError(`the restored nodes have waited ${STEP_MS_MAX / 1000} s for ${what}`)
  }
}

/** Demotes info and warn lines to debug during a restore, because restored nodes log as if they had crashed. */
function restoreLogger(logger: Logger, isRestoring: () => boolean): Logger {
  return demotingLogger(logger, ['info', 'warn'], isRestoring)
}
