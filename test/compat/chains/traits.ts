/** The ways in which a certificate can differ from a plain one, by subject and name. */
import { EXTENSION } from '#src/runtime/x509/certificate.js'
import { encode, encodeOid, sequence, TAG } from '#src/runtime/x509/der.js'
import { attribute, bytes, type Draft, HOST, inDays, integer, named, organization, TRUE, text } from './draft.js'

export type Trait = (draft: Draft, issuer: Draft) => unknown
export type Traits = Readonly<Record<string, Trait>>

const IA5 = 0x16
const T61 = 0x14
const set =
  (fields: Partial<Draft>): Trait =>
  draft =>
    Object.assign(draft, fields)
const extension =
  (oid: string, value: Buffer, isCritical = false): Trait =>
  draft =>
    Object.assign(draft.extensions, { [oid]: { value, isCritical } })
const both =
  (...traits: Trait[]): Trait =>
  (draft, issuer) =>
    traits.map(trait => trait(draft, issuer))

function each<T extends string | number>(label: string, values: readonly T[], create: (value: T) => Trait): Traits {
  return Object.fromEntries(values.map(value => [`${label} ${value}`, create(value)]))
}

/** Encodes names such as 'dns=a.test&ip=10.0.0.1'. */
function generalNames(list: string): Buffer[] {
  return list.split('&').map(name => {
    const [kind = '', value = ''] = name.split('=')
    if (kind === 'ip') return bytes(TAG.implicit + 7, ...value.split(/[./]/).map(Number))
    if (kind === 'org') return encode(TAG.explicit + 4, sequence(organization(value)))
    if (kind === 'other') return encode(TAG.explicit, encodeOid('1.2.3'), encode(TAG.explicit, text(TAG.utf8, value)))
    return text(TAG.implicit + { mail: 1, dns: 2, uri: 6 }[kind]!, value)
  })
}

const words = (list: string) => list.trim().split(/\s+/)
const alternatives = (list: string, isCritical = false) =>
  extension(EXTENSION.alternativeNames, sequence(...generalNames(list)), isCritical)
const subtrees = (field: number, list: string, ...more: Buffer[]) =>
  encode(TAG.explicit + field, ...generalNames(list).map(name => sequence(name, ...more)))
const constrain = (...fields: Buffer[]) => extension(EXTENSION.nameConstraints, sequence(...fields), true)
const SUBTREES =
  words(`dns=a.test dns=.a.test dns=b.test dns=TEST dns=alice dns= dns=a.test&dns=b.test dns=a.test&org=shop
  ip=10.0.0.0/255.0.0.0 ip=10.0.0.1/255.0.0.0 ip=0.0.0.0/0.0.0.0 mail=a.test mail=.test mail=al@a.test uri=a.test uri=.test
  org=SHOP org=bank other=x`)

export const NAME_CONSTRAINTS: Traits = {
  ...each('permits', SUBTREES, list => constrain(subtrees(0, list))),
  ...each('excludes', SUBTREES, list => constrain(subtrees(1, list))),
  'permits test without b.test': constrain(subtrees(0, 'dns=test'), subtrees(1, 'dns=b.test')),
  'has a maximum distance': constrain(subtrees(0, 'mail=a.test', bytes(TAG.implicit + 1, 1))),
}

export const NAMES: Traits = {
  ...each('is called', words('alice 10.0.0.1 11.0.0.1 x.b.test xa.test *.a.test *.b.test KAFKA.A.TEST'), name =>
    set({ subject: named(name) }),
  ),
  ...each(
    'has the names',
    words(`dns=${HOST} dns=*.a.test dns=k*a.a.test dns=*.test dns=a.test dns=${HOST}&dns=x.b.test dns=${HOST}.
    dns=${HOST}&dns= dns=${HOST}&dns=x_y.a.test ip=10.0.0.1 ip=11.0.0.1 ip=1.2.3 mail=al@a.test mail=AL@a.test mail=al@b.test
    uri=spiffe://a.test/x uri=https://al@a.test:1/ uri=https://x.b.test uri=urn:x org=bank other=x`),
    list => alternatives(list),
  ),
  ...each(
    'has the critical names',
    [`dns=${HOST}`, 'uri=spiffe://a.test/x', 'uri=relative', 'uri=a:b c', 'mail=', 'ip=1.2.3'],
    list => alternatives(list, true),
  ),
  'has the host only beside a bad name': both(
    set({ subject: named('alice') }),
    alternatives(`dns=${HOST}&uri=relative`),
  ),
  'has a mail address as subject': set({
    subject: sequence(attribute('1.2.840.113549.1.9.1', text(IA5, 'AL@a.test'))),
  }),
  'has the bytes of the host as wide characters': set({ subject: named(HOST, 0x1e) }),
  'has no subject': set({ subject: sequence() }),
  'has only other names': both(set({ subject: sequence() }), alternatives(`dns=${HOST}`)),
  'has only critical names': both(set({ subject: sequence() }), alternatives(`dns=${HOST}`, true)),
}

export const LENGTHS: Traits = {
  ...each('has the path length', [0, 1, 2, -1], length =>
    extension(EXTENSION.basicConstraints, sequence(TRUE, integer(length)), true),
  ),
  'has the name of its issuer': (draft, issuer) => Object.assign(draft, { subject: issuer.subject }),
}

const policy = (name: string) => encodeOid(name === 'any' ? '2.5.29.32.0' : `1.2.${name}`)
const NOTICE = sequence(sequence(policy('1'), sequence(sequence(encodeOid('1.3.6.1.5.5.7.2.1'), text(IA5, 'x')))))

export const POLICIES = each('has the policies', words('1 2 1&2 any 1&any'), list =>
  extension(EXTENSION.policies, sequence(...list.split('&').map(name => sequence(policy(name)))), list === '1&2'),
)

export const POLICY_CONSTRAINTS: Traits = {
  ...each('demands a policy after', [0, 1, 2, 3, -2], count =>
    extension(EXTENSION.policyConstraints, sequence(bytes(TAG.implicit, count)), true),
  ),
  ...each('forbids mappings after', [0, 1], count =>
    extension(EXTENSION.policyConstraints, sequence(bytes(TAG.implicit, 0), bytes(TAG.implicit + 1, count))),
  ),
  ...each('forbids anyPolicy after', [0, 1], count => extension(EXTENSION.inhibitAnyPolicy, integer(count), true)),
  'discourages anyPolicy': extension(EXTENSION.inhibitAnyPolicy, integer(0)),
  ...each('maps', words('1>2 2>1 1>2&2>1 any>1 1>any'), list =>
    extension(
      EXTENSION.policyMappings,
      sequence(...list.split('&').map(pair => sequence(...pair.split('>').map(policy)))),
      true,
    ),
  ),
  'has a qualifier': extension(EXTENSION.policies, NOTICE),
  'has a critical qualifier': extension(EXTENSION.policies, NOTICE, true),
}

export const USAGES: Traits = {
  ...each('has the key usage', [0x80, 0x84, 0x04, 0x28], bits =>
    extension(EXTENSION.keyUsage, bytes(TAG.bits, 2, bits), true),
  ),
  ...each('has the purposes', words('1 2 1&2 3'), list =>
    extension(
      EXTENSION.extendedKeyUsage,
      sequence(...list.split('&').map(last => encodeOid(`1.3.6.1.5.5.7.3.${last}`))),
      list === '1&2',
    ),
  ),
  'has any purpose': extension(EXTENSION.extendedKeyUsage, sequence(encodeOid('2.5.29.37.0'))),
  ...each('has the Netscape type', [0x80, 0x40], bits => extension(EXTENSION.netscapeType, bytes(TAG.bits, 6, bits))),
  'is no authority': extension(EXTENSION.basicConstraints, sequence()),
  'has no extensions': draft => Object.assign(draft, { extensions: {} }),
}

const ALGORITHMS: Traits = {
  ...each(
    'has the key',
    [
      ...words('rsa-768 rsa-1024 rsa-2048 P-192 P-224 P-384 P-521 secp256k1 brainpoolP256r1 ed25519 ed448'),
      'explicit P-256',
    ],
    keyKind => set({ keyKind }),
  ),
  ...each('signs with ECDSA and', ['sha1', 'sha224', 'sha384', 'sha3-256'], digest => set({ digest })),
  ...each('signs with RSA and', ['md5', 'sha1', 'sha224', 'sha512', 'sha3-256', 'ripemd160', 'pss'], digest =>
    set({ digest, keyKind: 'rsa-2048' }),
  ),
  'is forged': set({ isForged: true }),
}

const spell =
  (issuerName: Buffer): Trait =>
  (draft, issuer) => {
    issuer.subject = named('the ca')
    draft.issuerName = issuerName
  }

const ISSUERS: Traits = {
  ...each('calls its issuer', ['THE%20%20CA%20', 'the%09ca', 'the%20ca%C2%A0', 'other'], name =>
    spell(named(decodeURI(name))),
  ),
  ...each('writes its issuer with the tag', [TAG.printable, IA5, T61], tag => spell(named('the ca', tag))),
  ...each('names the key id', [1, 2], id => (draft, issuer) => {
    extension(EXTENSION.subjectKeyId, bytes(TAG.octets, 1))(issuer, issuer)
    extension(EXTENSION.authorityKeyId, sequence(bytes(TAG.implicit, id)))(draft, issuer)
  }),
  ...each('names the serial number', [1, 2], serial =>
    extension(EXTENSION.authorityKeyId, sequence(bytes(TAG.implicit + 2, serial))),
  ),
}

const FORMS: Traits = {
  'has expired': set({ until: inDays(-1) }),
  'is not valid yet': set({ from: inDays(1) }),
  ...each(
    'ends at',
    words('491231235959Z 500101000000Z 99991231235959Z 491331000000Z 490230000000Z 490101250000Z'),
    time => set({ until: text(time.length === 13 ? TAG.utcTime : TAG.generalizedTime, time) }),
  ),
  ...each('has an extension in version', [1, 2, 4], version => both(set({ version }), extension('1.2.3', TRUE))),
  'has version 1': draft => Object.assign(draft, { version: 1, extensions: {} }),
  'has a negative serial number': set({ serial: -1 }),
  'has an unknown extension': extension('1.2.3', TRUE),
  'has an unknown critical extension': extension('1.2.3', TRUE, true),
  ...each('has a critical null as', Object.keys(EXTENSION) as (keyof typeof EXTENSION)[], name =>
    extension(EXTENSION[name], encode(TAG.null), true),
  ),
}

export const ALL: Traits = {
  ...NAME_CONSTRAINTS,
  ...NAMES,
  ...LENGTHS,
  ...POLICIES,
  ...POLICY_CONSTRAINTS,
  ...USAGES,
  ...ALGORITHMS,
  ...ISSUERS,
  ...FORMS,
}
