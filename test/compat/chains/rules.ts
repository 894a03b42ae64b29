import { type Chain, type Choice, createChain } from './generate.js'

/**
 * For each rule, a chain that breaks only that rule, and a similar one that is valid. Each item is a level and a trait:
 * 0 is a server, 3 is the root. A unit test checks Ottla against this table, and `compat -- chains` checks Java.
 */
const RULES: readonly (readonly [refused: string, accepted: string])[] = [
  ['0 is forged', '3 is forged'],
  ['1 is forged', '1 has a negative serial number'],
  ['1 has expired', '1 ends at 99991231235959Z'],
  ['0 is not valid yet', '0 ends at 491231235959Z'],
  ['0 ends at 491331000000Z', '3 has version 1'],
  ['0 has an extension in version 1', '0 has version 1'],
  ['0 is no authority, 1 is no authority', '0 is no authority'],
  ['2 has the path length 0', '2 has the path length 1'],
  ['3 has the path length -1', '3 has the path length 2'],
  ['3 has the key usage 128', '3 has the key usage 4'],
  ['0 has the key usage 40', '0 has the key usage 128'],
  ['0 has the purposes 2', '1 has the purposes 2'],
  ['0 has the Netscape type 128', '0 has the Netscape type 64'],
  ['1 has an unknown critical extension', '1 has an unknown extension'],
  ['0 has the critical names uri=relative', '0 has the critical names uri=spiffe://a.test/x'],
  ['0 has the host only beside a bad name', '0 has the names ip=10.0.0.1'],
  ['0 has the names ip=1.2.3', '0 has the names ip=11.0.0.1'],
  ['0 has the names dns=*.test', '0 has the names dns=*.a.test'],
  ['0 has the bytes of the host as wide characters', '0 is called KAFKA.A.TEST'],
  ['0 has only other names', '0 has only critical names'],
  ['1 has only critical names', '1 has a mail address as subject'],
  ['2 calls its issuer the%20ca%C2%A0', '2 calls its issuer THE%20%20CA%20'],
  ['2 names the key id 2', '2 names the key id 1'],
  ['1 has the key secp256k1', '1 has the key P-384'],
  ['1 has the key explicit P-256', '1 has the key ed25519'],
  ['1 has the key rsa-768', '1 signs with ECDSA and sha384'],
  ['1 signs with RSA and sha3-256', '1 signs with RSA and pss'],
  ['1 permits dns=b.test', '1 permits dns=a.test'],
  ['2 excludes dns=alice, 1 is called alice', '2 excludes dns=alice'],
  ['2 permits dns=a.test, 1 is called xa.test', '2 permits dns=a.test&org=shop'],
  ['2 permits ip=10.0.0.0/255.0.0.0, 1 is called 11.0.0.1', '2 permits ip=10.0.0.0/255.0.0.0, 1 is called 10.0.0.1'],
  [
    '1 excludes mail=al@a.test, 0 has the names mail=AL@a.test',
    '1 permits mail=a.test, 0 has the names mail=AL@a.test',
  ],
  [
    '1 excludes uri=a.test, 0 has the names uri=https://al@a.test:1/',
    '1 permits uri=.test, 0 has the names uri=spiffe://a.test/x',
  ],
  ['2 permits dns=b.test, 1 permits dns=alice, 0 is called *.a.test', '2 permits dns=TEST, 1 permits dns=a.test'],
  ['2 permits other=x, 1 permits other=x', '2 permits ip=0.0.0.0/0.0.0.0, 1 permits ip=10.0.0.0/255.0.0.0'],
  ['1 has a maximum distance', '1 excludes org=bank'],
  ['2 has the policies 1, 2 maps any>1', '2 has the policies 1, 2 maps 1>2'],
  ['2 demands a policy after 2', '2 demands a policy after 3'],
]

export function ruleChains(): (Chain & { readonly isValid: boolean })[] {
  const parse = (item: string): Choice => [Number(item[0]), item.slice(2)]
  return RULES.flatMap(pair =>
    pair.map((text, at) => ({ ...createChain('server', 4, text.split(', ').map(parse)), isValid: at === 1 })),
  )
}
