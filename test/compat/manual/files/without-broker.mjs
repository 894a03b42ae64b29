import { Kafka } from 'kafkajs'
import { expect, test } from 'vitest'
import { reportAfterAll } from './report.mjs'

reportAfterAll()

test('the client is loaded', () => {
  expect(new Kafka({ brokers: [] }).producer().isIdempotent()).toBe(false)
})
