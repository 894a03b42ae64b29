// The work that all consumers in JavaScript do.
import { appendFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'

export const brokers = process.env.KAFKA_BOOTSTRAP_SERVERS.split(',')
export const variant = process.argv[2]

export async function work(key) {
  await setTimeout(50)
  appendFileSync('done.txt', `${key}\n`)
}
