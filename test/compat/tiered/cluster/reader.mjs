// reader.mjs BOOTSTRAP TOPIC PARTITIONS PACKAGES: see readers.ts.

import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'

const [bootstrap, topic, partitions, packages] = process.argv.slice(2)
const { Kafka, logLevel } = createRequire(`${packages}/`)('kafkajs')

let count = 0
let allowed = 0
createInterface({ input: process.stdin }).on('line', line => {
  allowed = Number(line)
})

const kafka = new Kafka({
  brokers: bootstrap.split(','),
  logLevel: logLevel.WARN,
  logCreator: () => entry => console.error(JSON.stringify(entry.log)),
})
const consumer = kafka.consumer({
  groupId: 'kafkajs',
  sessionTimeout: 6000,
  heartbeatInterval: 1000,
  maxWaitTimeInMs: 500,
  maxBytesPerPartition: 256 * 1024,
})
/** kafkajs reads only in a group. This program keeps its positions itself, so that it gets no record twice. */
const next = Array(Number(partitions)).fill(0)
consumer.on(consumer.events.GROUP_JOIN, () => {
  for (const [partition, offset] of next.entries()) consumer.seek({ topic, partition, offset: String(offset) })
})
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})
await consumer.subscribe({ topic })
await consumer.run({
  autoCommit: false,
  eachBatch: async ({ batch: { partition, messages }, heartbeat, isStale }) => {
    while (count >= allowed) await pause(100).then(heartbeat)
    if (isStale()) return
    process.stdout.write(messages.map(({ offset, value }) => `${partition} ${offset} ${`${value}`.trim()}\n`).join(''))
    count += messages.length
    next[partition] = Number(messages.at(-1).offset) + 1
  },
})
