/**
 * Transcripts of a controller that hears health reports. Node 1 is the controller. The commands:
 *
 *   brokers 3 [NAME=VALUE …]       starts a cluster with these controller configs
 *   topic t 1,2,3 2,3 [NAME=VALUE] creates a topic with these replicas and configs
 *   2 reports silence:3=2000 disk=700
 *                                  sets what broker 2 reports from now on; `=0/1500` is a delay with an earlier peak
 *                                  With `growing`, the delays go on
 *   2 is mute | is fenced | restarts | runs Kafka | catches up
 *   set NAME=VALUE | fail over | elect preferred
 *   stored {...}                     stores a demotion as an earlier version did; EPOCH is that of broker 3
 *   wait 1000                      lets time pass, with four heartbeats a second
 *
 * The output has the controller's log lines, and the partitions that have changed.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BROKER_HEALTH_TAG, HAND_OVER_TAG, type HealthReport } from '#protocol/ottla/broker-health-tag.js'
import { alterPartition } from '#src/controller/partitions/alter-partition.js'
import { balanceLeaders } from '#src/controller/partitions/elect-leaders.js'
import { DEMOTION_FEATURE, DEMOTION_OPTION, parseDemotion, storedDemotionText } from '#src/metadata/demotion.js'
import { ResourceType } from '#src/metadata/image.js'
import { configRecord } from '#src/metadata/image-to-records.js'
import { registeredFeatures } from '#src/metadata/supported-features.js'
import { placedTopic } from '../../../support/fixtures/new-topics.js'
import { sourceFolder, testTranscripts } from '../../../support/transcript.js'
import { TestController } from '../support.js'

function settingsIn(words: readonly string[]): Record<string, string> {
  return Object.fromEntries(words.filter(word => word.includes('=')).map(word => word.split('=')))
}

function parseReport(words: readonly string[]): HealthReport {
  const { disk = 0, pause = 0, timeout = 2000, minIsr = 1, ...delays } = settingsIn(words)
  return {
    timeoutMs: Number(timeout),
    minInsyncReplicas: Number(minIsr),
    diskMs: Number(disk),
    pauseMs: Number(pause),
    isHandingOver: words.includes('hand-over'),
    delays: Object.entries(delays).map(([name, times]) => {
      const [kind, to] = name.split(':')
      const [ms, peakMs = ms] = times.split('/').map(Number)
      return { kind: kind!, to: Number(to), ms: ms!, peakMs: peakMs! }
    }),
  }
}

class Scene {
  #controller = new TestController()
  readonly #reports = new Map<number, HealthReport>()
  readonly #shown = new Map<string, string>([
    ['state', 'none'],
    ['asked to hand over', 'nobody'],
  ])
  readonly #growing = new Set<HealthReport>()
  #askedId: number | null = null

  run(command: string): string[] {
    const [first, ...words] = command.split(' ')
    const controller = this.#controller
    if (first === 'wait') return this.#wait(Number(words[0]))
    if (first === 'brokers') {
      this.#controller = new TestController({ options: settingsIn(words) })
      this.#reports.clear()
      for (let id = 1; id <= Number(words[0]); id++) this.#start(id, true)
    } else if (first === 'topic') {
      const replicas = words.filter(word => /^\d/.test(word)).map(word => word.split(',').map(Number))
      controller.createTopics(placedTopic(words[0]!, replicas, settingsIn(words)))
      this.#changes()
    } else if (first === 'set') {
      const [name, value] = words[0]!.split('=')
      controller.append([configRecord(ResourceType.BROKER, '', name!, value!)])
    } else if (first === 'stored') {
      const text = words[0]!.replace('EPOCH', String(controller.image.cluster.broker(3)!.epoch))
      controller.append([configRecord(ResourceType.BROKER, '', DEMOTION_OPTION, text)])
    } else if (first === 'fail') controller.failOver()
    else if (first === 'elect') controller.run(balanceLeaders)
    else this.#act(Number(first), words)
    return this.#changes()
  }

  #act(id: number, [verb, ...words]: readonly string[]): void {
    if (verb === 'reports') {
      this.#reports.set(id, parseReport(words))
      if (words.includes('growing')) this.#growing.add(this.#reports.get(id)!)
    } else if (words[0] === 'fenced') this.#controller.heartbeat(id, { wantFence: true })
    else if (verb === 'is') this.#reports.delete(id)
    else if (verb === 'catches') this.#catchUp(id)
    else this.#start(id, verb === 'restarts')
  }

  #start(id: number, isOttla: boolean): void {
    this.#controller.controller.sessions.expire(id)
    this.#controller.register(id, { features: [...registeredFeatures(), ...(isOttla ? [DEMOTION_FEATURE] : [])] })
    this.#controller.heartbeat(id)
    this.#controller.heartbeat(id, BROKER_HEALTH_TAG.write(parseReport([])))
    this.#reports.set(id, parseReport([]))
  }

  #catchUp(id: number): void {
    const { image } = this.#controller
    for (const { id: topicId, partitions } of image.topics.all()) {
      for (const [partitionIndex, partition] of partitions.entries()) {
        const { leader, isr, replicas } = partition
        if (isr.includes(id) || !replicas.includes(id)) continue
        const change = { ...partition, partitionIndex, newIsr: [...isr, id], newIsrWithEpochs: [] }
        const sender = { brokerId: leader, brokerEpoch: image.cluster.broker(leader)!.epoch }
        this.#controller.run(alterPartition({ ...sender, topics: [{ topicId, partitions: [change] }] }, 2))
      }
    }
  }

  #wait(ms: number): string[] {
    const lines: string[] = []
    for (let passedMs = 250; passedMs <= ms; passedMs += 250) {
      this.#controller.now += 250
      const isAsked = ([id, report]: [number, HealthReport]) =>
        HAND_OVER_TAG.read(this.#controller.heartbeat(id, BROKER_HEALTH_TAG.write(this.#grow(report))).response)
      this.#askedId = [...this.#reports].filter(isAsked)[0]?.[0] ?? null
      this.#controller.tick()
      lines.push(...this.#changes().map(line => `after ${passedMs} ms: ${line}`))
    }
    return lines.length === 0 ? ['no change'] : lines
  }

  #grow(report: HealthReport): HealthReport {
    if (this.#growing.has(report)) for (const delay of report.delays) delay.peakMs = delay.ms += 250
    return report
  }

  #changes(): string[] {
    const { notable, image } = this.#controller
    const lines = notable.splice(0).flatMap(({ level, message }) => (level === 'debug' ? [] : [message]))
    const show = (name: string, text: string): void => {
      if (this.#shown.get(name) !== text) lines.push(`${name}: ${text}`)
      this.#shown.set(name, text)
    }
    const text = storedDemotionText(image)
    const demotion = parseDemotion(text)
    show('state', demotion === null ? (text ?? 'none') : `broker ${demotion.brokerId}, hold ${demotion.holdMs} ms`)
    show('asked to hand over', this.#askedId === null ? 'nobody' : `broker ${this.#askedId}`)
    for (const { name, partitions } of image.topics.all()) {
      for (const [index, { leader, isr }] of partitions.entries())
        show(`${name}-${index}`, `leader ${leader}, ISR ${isr}`)
    }
    return lines
  }
}

testTranscripts(sourceFolder(import.meta.url, 'transcripts'), () => {
  const scene = new Scene()
  return command => scene.run(command)
})

test('a heartbeat with a malformed health report is refused', () => {
  const controller = new TestController().addBrokers(1)
  assert.throws(() => controller.heartbeat(1, BROKER_HEALTH_TAG.request), /Malformed BrokerHealth/)
})

test('a stored demotion with invalid evidence is ignored', () => {
  const evidence = '[{"from":1,"to":3,"kind":"silence","ms":2000}]'
  const stored = `{"brokerId":3,"brokerEpoch":9,"holdMs":5000,"evidence":${evidence},"diskMs":0}`
  assert.deepEqual(parseDemotion(stored), JSON.parse(stored))
  assert.equal(parseDemotion(stored.replace('silence', '<b>')), null)
  assert.equal(parseDemotion(stored.replace('2000', '"2 s"')), null)
})
