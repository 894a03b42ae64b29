import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { addressText } from '#src/runtime/host-addresses.js'
import { scratchFolder, writeInto } from '../../../support/system/scratch-folder.js'

test('the address comes from the option, then from the command config, then from the default', async context => {
  const folder = scratchFolder(context, join('dist', 'settings-'))
  const commandConfig = writeInto(
    folder,
    'client.properties',
    '\ufeffbootstrap.servers=one:1, [::1]:2\r\nclient.id=app\r\n',
  )
  const read = async (options: object) => {
    const { clientId, bootstrap } = await loadClientSettings({ ...options, timeout: 1 })
    return [clientId, ...bootstrap.map(addressText)]
  }
  assert.deepEqual(await read({ commandConfig, bootstrapServer: 'SSL://two:3' }), ['app', 'two:3'])
  assert.deepEqual(await read({ commandConfig }), ['app', 'one:1', '[::1]:2'])
  assert.deepEqual(await read({}), ['ottla', 'localhost:9092'])
})
