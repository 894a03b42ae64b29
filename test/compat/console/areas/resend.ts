import assert from 'node:assert/strict'
import { startBroker } from '#src/index.js'
import { recordAt } from '#src/services/console/api/messages/one-record.js'
import type { ScanStep } from '#src/services/console/api/messages/types.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { registryClient } from '../registry-client.js'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'

/** In this file, each character of a key or value stands for one byte. */
interface Stored {
  readonly key: string | null
  readonly value: string | null
  readonly headers: readonly (readonly [name: string, value: string | null])[]
}

const BOM = '\xef\xbb\xbf'
const fieldOf = (tab: Tab, label: string) => tab.dialog.getByLabel(label, { exact: true })

/** Puts the caret at an index of a field, and presses keys. */
async function pressAt(tab: Tab, label: string, at: number, ...keys: string[]): Promise<void> {
  await fieldOf(tab, label).focus()
  await tab.page.evaluate(`document.activeElement.setSelectionRange(${at}, ${at})`)
  for (const key of keys) await tab.page.keyboard.press(key)
}

/** Replaces the whole text of a field with a changed copy, as after an edit in another program. */
async function pasteChanged(tab: Tab, label: string, change: (text: string) => string): Promise<void> {
  await tab.fill({ [label]: change(await fieldOf(tab, label).inputValue()) })
}

export async function checks({ check, defer }: ConsoleSuite): Promise<void> {
  const kafka = await startBroker({ console: true, registry: true })
  defer(() => kafka.close())
  const consoleUrl = kafka.consoleUrl!
  const registry = registryClient(kafka.registryUrl!)
  const call = async (path: string, body?: object) => {
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(
      `${consoleUrl}/api${path}`,
      body && { method: 'POST', headers, body: JSON.stringify(body) },
    )
    assert.equal(response.status, 200, await response.clone().text())
    return response.json()
  }
  const hex = (text: string | null) =>
    text === null ? null : { format: 'hex', text: Buffer.from(text, 'latin1').toString('hex') }
  const client = await clientOf(kafka.bootstrapServers)
  defer(() => client.close())
  const latin1 = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('latin1')
  const stored = (topic: string): Promise<Stored[]> =>
    call(`/messages/scan?topic=${topic}`, { direction: 'newer' }).then(step =>
      Promise.all(
        (step as ScanStep).messages.map(async position => {
          const { key, value, headers } = (await recordAt(client, topic, position)).record
          return {
            key: latin1(key),
            value: latin1(value),
            headers: headers.map(one => [one.key, latin1(one.value)] as const),
          }
        }),
      ),
    )
  const prefixOf = async (topic: string, schemaType: string, schema: string) => {
    const { id } = await registry(`/subjects/${topic}-value/versions`, { schemaType, schema })
    return `\0\0\0\0${String.fromCharCode(id)}`
  }
  const openEditor = async (tab: Tab, topic: string, { key = null, value = null, headers = [] }: Partial<Stored>) => {
    await kafka.createTopics([topic])
    const request = {
      key: hex(key),
      value: hex(value),
      headers: headers.map(([name, one]) => ({ name, value: hex(one) })),
    }
    await call(`/messages?topic=${topic}`, request)
    await tab.open(`/messages?topic=${topic}&message=0-0${topic.includes('latin') ? '&valueAs=text' : ''}`, consoleUrl)
    await tab.click('Resend')
    await tab.fill({ 'Edit first': true })
  }
  const send = async (tab: Tab, topic: string) => {
    await tab.submit('Send')
    return (await stored(topic)).at(-1)!
  }
  const openProduce = async (tab: Tab, topic: string) => {
    await tab.open(`/messages?topic=${topic}`, consoleUrl)
    await tab.click('Produce')
    await tab.dialog.getByRole('button', { name: /^Send/ }).waitFor()
  }

  await check('an edit keeps escapes, a BOM, white space and long numbers', async tab => {
    const json = (a: number, n: number) =>
      `${BOM}{"a":${a},\r\n "name":"caf\\u00E9 caf\xc3\xa9 \\ud83d\\ude00","id":12345678901234567890.10,"n":${n}}`
    await openEditor(tab, 'json', { key: '["\\u00fc",1]', value: json(1, 1) })
    await pasteChanged(tab, 'Key', text => text.replace('1]', '2]'))
    await pasteChanged(tab, 'Value', text => text.replace('"a":1', '"a":22').replace('"n":1', '"n":3'))
    assert.deepEqual(await send(tab, 'json'), { key: '["\\u00fc",2]', value: json(22, 3), headers: [] })
  })

  await check('an edit keeps line breaks, also in headers and after Undo', async tab => {
    const others = [
      ['same', '["\\u00e9"]'],
      ['same', '["\xc3\xa9"]'],
      ['same', null],
      ['', ''],
    ] as const
    await openEditor(tab, 'lines', { key: '', value: 'a\r\nb\rc\r\n\nd', headers: [['x\ny', '1\r\n2'], ...others] })
    await pressAt(tab, 'Value', 2, 'Backspace', 'Control+z')
    await pressAt(tab, 'Value', 5, 'Delete', '!')
    await pressAt(tab, 'Name of header 1', 0, 'w')
    await pressAt(tab, 'Value of header 1', 0, '0')
    await tab.audit('resend-lines')
    const headers = [['wx\ny', '01\r\n2'], ...others]
    assert.deepEqual(await send(tab, 'lines'), { key: '', value: 'a\r\nb\rc!\nd', headers })
  })

  await check('an edit keeps the bytes of Latin-1 that is shown as text', async tab => {
    await openEditor(tab, 'latin', { value: 'caf\xe9 Gr\xf6\xdfe' })
    await pressAt(tab, 'Value', 7, 'Delete', 'o', 'End', '!')
    assert.equal((await send(tab, 'latin')).value, 'caf\xe9 Gro\xdfe!')
    await tab.click('Resend')
    await tab.fill({ 'Edit first': true })
    await tab.see('What you type or paste is written as UTF-8')
  })

  await check('an edit keeps the spelling of a value with a JSON schema', async tab => {
    const prefix = await prefixOf('spelled', 'JSON', '{"type":"object"}')
    await openEditor(tab, 'spelled', { value: `${prefix}{"name": "caf\\u00e9\\/",\r\n"n": 1}` })
    await pasteChanged(tab, 'Value', text => text.replace('1', '2'))
    assert.equal((await send(tab, 'spelled')).value, `${prefix}{"name": "caf\\u00e9\\/",\r\n"n": 2}`)
  })

  await check('an edit warns that Protobuf of another library is encoded again', async tab => {
    const prefix = await prefixOf('foreign', 'PROTOBUF', 'syntax = "proto3"; message M { int32 n = 1; int32 z = 2; }')
    // This payload has no message indexes, and has a field with its default value.
    await openEditor(tab, 'foreign', { value: `${prefix}\x08\x05\x10\0` })
    await pasteChanged(tab, 'Value', text => text.replace('5', '6'))
    await tab.see('Other bytes of the value may change')
    await tab.audit('resend-foreign')
    assert.equal((await send(tab, 'foreign')).value, `${prefix}\x08\x06`)
  })

  await check('Enter goes to the next field, and neither sends nor adds a line to the key', async tab => {
    const { keyboard } = tab.page
    await kafka.createTopics(['enter'])
    await openProduce(tab, 'enter')
    await tab.click('Add header')
    await pressAt(tab, 'Key', 0, 'k', 'Enter')
    assert.equal(await fieldOf(tab, 'Key').inputValue(), 'k')
    await keyboard.type('v\nw')
    await pressAt(tab, 'Name of header 1', 0, 'h', 'Enter', '1', 'Shift+Enter', '2', 'Enter')
    await tab.submit('Send')
    assert.deepEqual(await stored('enter'), [{ key: 'k', value: 'v\nw', headers: [['h', '1\n2']] }])
  })

  await check('Enter does not save a quota of which fields are still to come', async tab => {
    await tab.open('/access?tab=quotas', consoleUrl)
    await tab.click('Add quota')
    const limits = tab.dialog.getByRole('spinbutton')
    await limits.first().pressSequentially('1000\n2000')
    assert.deepEqual([await limits.first().inputValue(), await limits.nth(1).inputValue()], ['1000', '2000'])
  })

  await check('an erased key is null and a blank header is left out, but both can be empty on purpose', async tab => {
    await kafka.createTopics(['blank'])
    await openProduce(tab, 'blank')
    await pressAt(tab, 'Key', 0, 'k', 'Backspace')
    await tab.click('Add header')
    assert.deepEqual(await send(tab, 'blank'), { key: null, value: '', headers: [] })
    await tab.click('Produce')
    await pressAt(tab, 'Key', 0, 'k', 'Backspace')
    await tab.click('Add header')
    await tab.fill({ 'Key format': 'text', 'Name of header 1': 'h' })
    assert.deepEqual(await send(tab, 'blank'), { key: '', value: '', headers: [['h', '']] })
  })

  await check('warns before a message goes into an internal topic, also in a resend', async tab => {
    await prefixOf('any', 'AVRO', '"int"')
    await openProduce(tab, '_schemas')
    await tab.see('_schemas is an internal topic')
    await tab.audit('produce-internal')
    await openEditor(tab, 'outside', { key: 'stray', value: 'v' })
    await tab.fill({ Topic: '_schemas' })
    await tab.see('_schemas is an internal topic')
    await tab.submit('Send anyway')
    assert.equal((await stored('_schemas')).at(-1)!.key, 'stray')
  })
}
