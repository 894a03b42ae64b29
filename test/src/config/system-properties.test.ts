import assert from 'node:assert/strict'
import { test } from 'node:test'
import { systemPropertiesOf } from '#src/config/system-properties.js'

test('-D flags are read with and without quotes, and other flags are skipped', () => {
  const text = `-Xmx1G -Da=1 -Db="x y"\n'-Dc=k=v w' -Dd -Da=2 -javaagent:-De=1`
  assert.deepEqual(Object.fromEntries(systemPropertiesOf(text)), { a: '2', b: 'x y', c: 'k=v w', d: '' })
  assert.equal(systemPropertiesOf(undefined).size, 0)
})
