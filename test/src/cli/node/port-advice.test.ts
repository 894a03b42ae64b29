import assert from 'node:assert/strict'
import { test } from 'node:test'
import { portAdvice } from '#src/cli/node/port-advice.js'
import { configOf } from './configs.js'

function adviceOn(code: string, override: Record<string, string> = {}) {
  const error = new Error('cannot listen', { cause: Object.assign(new Error(code), { code, port: 9093 }) })
  return portAdvice(error, configOf({ override }), undefined, { override })
}

test("the controller's default port is explained, unless the user has named it or the error is another", () => {
  assert.match(adviceOn('EADDRINUSE')!, /^9093 is the controller's default port\. With --port 9092, /)
  assert.equal(adviceOn('EADDRINUSE', { listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093' }), null)
  assert.equal(adviceOn('EADDRNOTAVAIL'), null)
})
