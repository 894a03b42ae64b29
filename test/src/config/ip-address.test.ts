import assert from 'node:assert/strict'
import { test } from 'node:test'
import { canonicalHost, ipBytes, ipText } from '#src/config/ip-address.js'

test('addresses get the form that Java gives them', () => {
  const forms = {
    '010.0.0.1': '10.0.0.1',
    'FE80::01%br-1': 'fe80:0:0:0:0:0:0:1',
    '::ffff:010.1.2.3': '10.1.2.3',
    '::ffff:a01:203': '10.1.2.3',
    '::1.2.3.4': '0:0:0:0:0:0:102:304',
  }
  for (const [text, form] of Object.entries(forms)) assert.equal(canonicalHost(text), form)
  assert.equal(ipBytes('::ffff:10.1.2.3')?.toString('hex'), '00000000000000000000ffff0a010203')
})

test('other text and other lengths are no addresses', () => {
  for (const text of ['', 'localhost', '1.2.3', '1.2.3.256', '0x7f.0.0.1', '::g', '1:2', '1:2:3:4:5:6:7:8:9', '::1]/'])
    assert.equal(ipBytes(text), null, text)
  assert.equal(ipText(Buffer.alloc(5)), null)
})
