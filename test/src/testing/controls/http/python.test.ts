/** Checks that the Python package covers all HTTP test controls. `npm run compat -- wheel` tests its behaviour. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { HttpControls } from '#src/testing/controls/control-types.js'
import { RECORDS_FIELDS } from '#src/testing/controls/data/data-controls.js'
import { WRITING_FIELDS } from '#src/testing/controls/data/encoding-input.js'
import { controlRoutes } from '#src/testing/controls/http/routes.js'

const source = ['_broker.py', '_types.py'].map(name => readFileSync(`python/ottla/${name}`, 'utf8')).join('')

test('each route under /test has a Python method, and each method a route', () => {
  const called = [...source.matchAll(/\._call\("([\w/]+)"/g)].map(([, name]) => `/test/${name}`)
  const routes = controlRoutes({} as HttpControls).map(({ path }) => path)
  assert.deepEqual(new Set(called), new Set(routes))
})

test('each option of faults, reads and writes has a type in Python', () => {
  const faultTypes = readFileSync('src/testing/controls/faults/fault-types.ts', 'utf8')
  const faultFields = /^export interface FaultOptions \{$.*?^\}/ms
    .exec(faultTypes)![0]
    .match(/(?<=readonly )\w+(?=\?)/g)!
  // Python needs no `metadata` option, because it always returns records with their metadata.
  const missing = [...faultFields, ...RECORDS_FIELDS, ...WRITING_FIELDS]
    .map(name => name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`))
    .filter(name => name !== 'metadata' && !source.includes(`\n    ${name}: `))
  assert.deepEqual(missing, [])
})
