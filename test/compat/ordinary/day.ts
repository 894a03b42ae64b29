/** What a story can do, and the run of one story on one kind of broker. */
import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { type ConfigTargetType, configResource } from '#src/kafka-client/admin/configs.js'
import { untilLed } from '#src/kafka-client/admin/topics.js'
import { Client, topicOf } from '#src/kafka-client/client.js'
import type { SuiteContext } from '../../harness/checks.js'
import { addressOf } from '../../harness/wire.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { eventually } from '../../support/wait.js'
import { findFalseAlarms } from './alarms.js'
import type { InstalledLibraries } from './clients/application.js'
import { Nodes, type Target } from './nodes.js'
import { diskLimitKib, type Outcome } from './outcome.js'
import { brokerConfigsOf, type Configs, type Story } from './story.js'
import { holdsWithin, TOPIC, Traffic } from './traffic.js'

export interface DayPlan extends Target {
  readonly libraries: InstalledLibraries
  /** How long to wait for something before it counts as not happening. */
  readonly patienceMs: number
  /** The outcome to compare with, or null while Kafka itself runs. */
  readonly kafka: Outcome | null
}

const POLL_MS = 250

export class Day {
  readonly nodes: Nodes
  /** The operator's client, for the functions of src/kafka-client/admin/. */
  readonly admin: Client
  readonly #plan: DayPlan
  readonly #observations: Record<string, number | string> = {}
  readonly #interventions: string[] = []
  readonly #partitions: number
  #traffic: Traffic | null = null

  private constructor(nodes: Nodes, admin: Client, plan: DayPlan, partitions: number) {
    this.#partitions = partitions
    this.nodes = nodes
    this.admin = admin
    this.#plan = plan
  }

  /** Runs a story. Its processes end with the current part of the suite. */
  static async run(
    context: SuiteContext,
    story: Story,
    plan: DayPlan,
  ): Promise<{ outcome: Outcome; alarms: string[] }> {
    const { patienceMs, kafka } = plan
    const nodes = await Nodes.create(context, story, plan)
    const { bootstrap, ca, commandConfig } = nodes
    await nodes.start()
    const settings = await loadClientSettings({ bootstrapServer: bootstrap, commandConfig, timeout: patienceMs })
    const partitions = Number(brokerConfigsOf(story)['num.partitions'])
    const day = new Day(nodes, new Client(settings, () => {}), plan, partitions)
    context.defer(() => day.admin.close())
    await day.untilInSync()
    await day.createTopic(TOPIC)
    const traffic = new Traffic({ ...plan, name: nodes.group.plan.name, bootstrap, ca, partitions })
    day.#traffic = traffic
    context.defer(() => traffic.signal('SIGKILL'))

    await traffic.resume('start')
    await story.run(day)
    const seen = await traffic.finish()

    // Files are deleted in the background.
    if (kafka !== null) await day.holds(() => nodes.diskKib() <= diskLimitKib(kafka))
    nodes.assertAlive()
    const interventions = [...day.#interventions, ...seen.interventions]
    const outcome = { ...seen, interventions, observations: day.#observations, diskKib: nodes.diskKib() }
    return { outcome, alarms: plan.kind === 'ottla' ? await findFalseAlarms(story, nodes, plan) : [] }
  }

  get traffic(): Traffic {
    assert.ok(this.#traffic !== null)
    return this.#traffic
  }

  /** Adds something that a client saw to the outcome. A higher number is better, and a text must equal Kafka's. */
  observe(name: string, value: number | string): void {
    this.#observations[name] = value
  }

  /** Waits until a topic has `expected` records, and adds the number that it then has to the outcome. */
  async observeRecords(topic: string, expected: number): Promise<void> {
    const name = `records in ${topic}`
    const enough = Math.min(expected, Number(this.#plan.kafka?.observations[name] ?? expected))
    await this.holds(async () => {
      const { length } = await this.traffic.read(topic)
      this.observe(name, length)
      return length >= enough
    })
  }

  /** Waits for a condition, and returns whether it came true in time. */
  holds(isTrue: () => boolean | Promise<boolean>): Promise<boolean> {
    return holdsWithin(this.#plan.patienceMs, isTrue)
  }

  /** Waits for something that should happen by itself. If it does not, the outcome says that a person has to `act`. */
  async expect(act: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    if (!(await this.holds(isDone))) this.#interventions.push(act)
  }

  /** Creates a topic, unless a client was faster. By default, each node has all partitions and leads some. */
  async createTopic(name: string, configs: Configs = {}, replicas = this.#spreadReplicas()): Promise<void> {
    const request = { topics: [placedTopic(name, replicas, configs)], timeoutMs: this.admin.brokerTimeoutMs }
    await this.admin.toController(name, CreateTopics, request, ({ topics }) =>
      topics.filter(({ errorCode }) => errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS),
    )
    await this.#eventually(async () => assert.equal(await untilLed(this.admin, name, replicas.length), null))
  }

  /** Changes dynamic configs. null removes one. */
  async configure(
    type: ConfigTargetType,
    name: string,
    configs: Record<string, string | number | null>,
  ): Promise<void> {
    const changes = Object.entries(configs).map(([name, value]) => ({ name, value: value?.toString() ?? null }))
    await configResource(this.admin, type, name).change(changes, false)
  }

  /** Waits until each running node reports that exactly the running nodes are brokers, and are in sync. */
  untilInSync(): Promise<void> {
    return this.#eventually(async () => {
      const { running } = this.nodes
      for (const id of running) {
        const { brokers, topics } = await this.admin.toAddress(addressOf(this.nodes.address(id)), Metadata, {
          topics: null,
        })
        assert.deepEqual(brokers.map(({ nodeId }) => nodeId).sort(), running, 'the brokers are not the running nodes')
        for (const { topic, replicas, isr } of topics.flatMap(one => topicOf(one).partitions)) {
          const behind = replicas.filter(replica => running.includes(replica) && !isr.includes(replica))
          assert.deepEqual(behind, [], `replicas of ${topic} are not in sync`)
        }
      }
    })
  }

  /** Like `untilInSync`, but if the nodes do not get there by themselves, the outcome says that a person has to act. */
  async expectInSync(): Promise<void> {
    await this.untilInSync().catch((error: Error) =>
      this.#interventions.push(`act, as ${error.message.split('\n')[0]}`),
    )
  }

  #eventually(body: () => Promise<void>): Promise<void> {
    return eventually(body, this.#plan.patienceMs, POLL_MS)
  }

  #spreadReplicas(): number[][] {
    const { ids } = this.nodes
    return Array.from({ length: this.#partitions }, (_, partition) =>
      ids.map((_, at) => ids[(partition + at) % ids.length]!),
    )
  }
}
