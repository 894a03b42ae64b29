// A reporter for node:test that prints one line of JSON for each test.

import { inspect } from 'node:util'

export default async function* report(events) {
  for await (const { type, data } of events) {
    if (type !== 'test:pass' && type !== 'test:fail') continue
    const outcome = type === 'test:fail' ? 'fail' : data.skip ? 'skip' : 'pass'
    const { duration_ms: tookMs, error } = data.details
    const output = error === undefined ? '' : inspect(error.cause ?? error, { depth: 4 }).slice(0, 3000)
    yield `${JSON.stringify({ name: data.name, outcome, tookMs: Math.round(tookMs), output })}\n`
  }
}
