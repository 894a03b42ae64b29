/** An application with two producers and a group consumer of kafkajs. It runs in the folder that has that package. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { ClientEvent, ClientSetup, Command, Message } from './commands.js'

interface KafkaError extends Error {
  readonly type?: string
  readonly cause?: KafkaError
}

interface Producer {
  connect(): Promise<void>
  send(request: { topic: string; messages: readonly Message[]; acks?: number }): Promise<unknown>
  disconnect(): Promise<void>
}

interface Consumer {
  subscribe(subscription: { topic: string; fromBeginning: boolean }): Promise<void>
  run(handlers: { eachBatch(payload: { batch: { messages: { key: Buffer }[] } }): Promise<void> }): Promise<void>
  on(event: 'consumer.crash', listener: (event: { payload: { error: KafkaError; restart: boolean } }) => void): void
}

interface Library {
  Kafka: new (config: object) => { producer(config?: object): Producer; consumer(config: object): Consumer }
}

interface RequestQueue {
  readonly pending: readonly unknown[]
  scheduleCheckPendingRequests(): void
}

const load = createRequire(join(process.cwd(), 'index.js'))
const { Kafka }: Library = load('kafkajs')

// kafkajs 2.2.4 checks the empty queue of each connection every millisecond. That only costs CPU time.
const queue: RequestQueue = load('kafkajs/src/network/requestQueue').prototype
const { scheduleCheckPendingRequests } = queue
queue.scheduleCheckPendingRequests = function () {
  if (this.pending.length > 0) scheduleCheckPendingRequests.call(this)
}

const setup: ClientSetup = JSON.parse(process.argv[2]!)
const kafka = new Kafka({
  brokers: setup.bootstrap.split(','),
  ssl: setup.ca !== null && { ca: readFileSync(setup.ca) },
  // A busy machine can miss the default of one second.
  connectionTimeout: 30_000,
  logCreator: () => (entry: { log: object }) => console.error(JSON.stringify(entry.log)),
})

function emit(event: ClientEvent): void {
  console.log(JSON.stringify(event))
}

function nameOf(error: KafkaError): string {
  return error.cause ? nameOf(error.cause) : (error.type ?? `${error.name}: ${error.message.replace(/\d+/g, 'N')}`)
}

async function execute(command: Command): Promise<void> {
  const { topic } = command
  if (command.do === 'send') {
    await (command.isIdempotent ? idempotent : plain).send({ topic, messages: command.messages })
  } else if (command.do === 'start-job') {
    startedJob = kafka.producer()
    await startedJob.connect()
    await startedJob.send({ topic, messages: command.messages, acks: 0 })
  } else if (command.do === 'send-and-exit') {
    const job = startedJob ?? kafka.producer()
    startedJob = null
    await job.connect()
    for (const messages of command.requests) await job.send({ topic, messages, acks: 0 })
    await job.disconnect()
  } else {
    throw new Error(`there is no command ${command.do}`)
  }
}

function consume(): void {
  void consumer.run({
    eachBatch: async ({ batch }) => emit({ event: 'delivered', keys: batch.messages.map(({ key }) => String(key)) }),
  })
}

let startedJob: Producer | null = null
const plain = kafka.producer()
const idempotent = kafka.producer({ idempotent: true })
const consumer = kafka.consumer({ groupId: 'kafkajs' })
consumer.on('consumer.crash', ({ payload }) => {
  const error = nameOf(payload.error)
  emit({ event: 'consumer-error', error })
  // kafkajs stops for good if it looks for its coordinator just while there is none, as during a shutdown of all nodes.
  // That is a matter of timing, so the application runs the consumer again. After any other fatal error it stays down.
  if (!payload.restart && error.startsWith('KafkaJSGroupCoordinatorNotFound')) setTimeout(consume, 1000)
})
await Promise.all([plain.connect(), idempotent.connect()])
await consumer.subscribe({ topic: setup.topic, fromBeginning: true })
consume()

for await (const line of createInterface({ input: process.stdin })) {
  const { id, ...command }: Command & { id: number } = JSON.parse(line)
  execute(command).then(
    () => emit({ event: 'reply', id }),
    error => emit({ event: 'reply', id, error: nameOf(error) }),
  )
}
process.exit(0)
