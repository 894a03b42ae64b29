import { ErrorCode } from '#protocol/errors.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ResourceType } from '#src/metadata/image.js'
import { PeerError } from '#src/peers/peer.js'
import type { TieredPlan, TieredTopic } from '../tiered-plan.js'
import type { World } from '../world.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'
import { deleteRecords } from './mover.js'

type Mode = 'on' | 'copies disabled' | 'off'

const MODES: Record<TieredTopic['switches'], readonly Mode[]> = {
  never: [],
  on: ['on'],
  copies: ['on', 'on', 'copies disabled'],
  off: ['on', 'on', 'on', 'copies disabled', 'off', 'off'],
}

/** An administrator who deletes records of tiered topics, and switches their tiering. */
export class TierAdmin {
  readonly #world: World
  readonly #client: ClusterClient
  readonly #plan: TieredPlan

  constructor(world: World, client: ClusterClient, plan: TieredPlan) {
    this.#world = world
    this.#client = client
    this.#plan = plan
  }

  async run(): Promise<void> {
    const client = this.#client
    const { random } = client
    for (await client.pause(2000); !this.#world.isHealed; await client.pause(random.pick([200, 2000]))) {
      const topic = random.pick(this.#plan.topics)
      const modes = MODES[topic.switches]
      try {
        if (modes.length === 0 || random.below(3) === 0) await deleteRecords(this.#world, client)
        else await this.#switch(topic, random.pick(modes))
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
      }
    }
  }

  /** After `__remote_log_metadata` has lost records, follows the advice of each leader until the run ends. */
  async truncateAsAdvised(): Promise<void> {
    for (; ; await this.#client.pause(1000)) {
      for (const { broker, hostName } of this.#world.nodes) {
        const { replicas, tier } = broker?.parts?.broker ?? {}
        for (const partition of [...(replicas?.onlinePartitions() ?? [])]) {
          const advice = / --before (\d+)$/.exec(tier?.statusOf(partition)?.failure ?? '')
          if (advice === null) continue
          const partitions = [{ partitionIndex: partition.index, offset: Number(advice[1]) }]
          const request = { topics: [{ name: partition.topic.name, partitions }], timeoutMs: 2000 }
          this.#world.coverage.count('tiered: forgotten segments given up')
          await this.#client.askAt({ host: hostName, port: 9092 }, DeleteRecords, 2, request).catch(error => {
            if (!(error instanceof PeerError)) throw error
          })
        }
      }
    }
  }

  /** It sets all options at once, so that the request is valid whatever came before. */
  async #switch(topic: TieredTopic, mode: Mode): Promise<void> {
    const values = new Map(topic.configs)
      .set('remote.storage.enable', String(mode !== 'off'))
      .set('remote.log.delete.on.disable', String(mode === 'off'))
      .set('remote.log.copy.disable', String(mode === 'copies disabled'))
    if (mode === 'copies disabled') values.set('local.retention.ms', '-2').set('local.retention.bytes', '-2')
    const configs = [...values].map(([name, value]) => ({ name, configOperation: 0, value }))
    const resources = [{ resourceType: ResourceType.TOPIC, resourceName: topic.name, configs }]
    this.#world.note('sim', `tiering of ${topic.name}: ${mode}`)
    const answer = await this.#client.ask(-1, IncrementalAlterConfigs, 1, { resources, validateOnly: false })
    const { errorCode } = answer.responses[0]!
    if (errorCode === ErrorCode.NONE) this.#world.coverage.count(`tiered: switched to ${mode}`)
    else if (!isPassing(errorCode)) throw unexpected(`switching the tiering of ${topic.name} to ${mode}`, errorCode)
  }
}
