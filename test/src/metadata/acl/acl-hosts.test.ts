import assert from 'node:assert/strict'
import { BlockList, isIPv6, SocketAddress } from 'node:net'
import { test } from 'node:test'
import { canonicalHost, ipText } from '#src/config/ip-address.js'
import { addressBits, parseRange, rangeKey } from '#src/metadata/acl/acl-hosts.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

test('ranges contain the same addresses as those of Node.js', () => {
  const random = new SeededRandom(testSeed())
  for (let i = 0; i < 2000; i++) {
    const [family, size] = random.pick([
      ['ipv4', 4],
      ['ipv6', 16],
    ] as const)
    const bytes = random.bytes(size).map(byte => (random.below(2) === 0 ? 0 : byte % 254))
    const shortText = () => new SocketAddress({ address: ipText(bytes)!, family }).address
    const length = random.below(size * 8 + 1)
    const list = new BlockList()
    list.addSubnet(shortText(), length, family)
    const range = parseRange(`${shortText()}/${length}`)
    bytes[random.below(size)]! ^= 1 << random.below(8)
    const bits = addressBits(shortText())!
    assert(typeof range !== 'string', `seed ${random.seed}: ${range}`)
    const found = [rangeKey({ bits, length }) === rangeKey(range), canonicalHost(shortText())]
    assert.deepEqual(found, [list.check(shortText(), family), ipText(bytes)], `seed ${random.seed}`)
  }
})

test('a damaged range is a valid range or has a reason', () => {
  const random = new SeededRandom(testSeed())
  for (let i = 0; i < 20_000; i++) {
    const characters = [...random.pick(['10.20.30.40/24', '2001:db8::1/64', '1:2:3:4:5:6:7:8/128', '::1.2.3.4/96'])]
    for (let left = 1 + random.below(3); left > 0; left--) {
      characters.splice(random.below(characters.length), random.below(3), random.pick([...':./19fg -\n', '']))
    }
    const text = characters.join('')
    const range = parseRange(text)
    const about = `seed ${random.seed}: ${text}`
    if (typeof range === 'string') assert.match(range, /\[/, about)
    else {
      assert(/^([01]{32}|[01]{128})$/.test(range.bits) && range.length >= 0 && range.length <= range.bits.length, about)
      assert(text.includes('.') || isIPv6(text.split('/')[0]!), about)
    }
  }
})
