import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parsePrincipalRules } from '#src/security/tls/principal-rules.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { damage, expectNoDefect } from './support.js'

const NAME = 'CN=Ann-1,OU=a/b,O=Shop'
/** Rules, and what Kafka's SslPrincipalMapper makes of NAME with them. */
const CASES: readonly (readonly [string, string | null])[] = [
  ['DEFAULT', NAME],
  ['', null],
  ['RULE:^CN=(.*?),.*$/$1/', 'Ann-1'],
  ['RULE:^CN=(.*?),OU=(.*?),.*$/$1@$2/L', 'ann-1@a/b'],
  ['RULE:^CN=x$/y/ ,\n RULE:.*O=(.*)/$1/U, DEFAULT,', 'SHOP'],
  ['RULE:CN=Ann/x/', null],
  ['RULE:(.*)/<$1>/', `<${NAME}><>`],
  ['RULE:CN=(.*?)/$1/', 'Ann-1,OU=a/b,O=Shop'],
  ['RULE:^CN\\=([\\w-.]{1,9})\\,OU=a\\/b.*/x\\/$1\\$/', 'x/Ann-1$'],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: Java's syntax for a named group
  ['RULE:(?i)^cn=(?<user>\\p{Alpha}+).*/${user}/', 'Ann'],
  ['RULE:^CN=(?!admin)([^],]+).*/$12 $2/', 'Ann-12 $2'],
  ['RULE:\\A\\QCN=\\E.*\\z/$0/', NAME],
]

test('maps names as Kafka does', () => {
  for (const [rules, user] of CASES) assert.equal(parsePrincipalRules(rules)(NAME), user, rules)
})

test('refuses invalid rules, and patterns that would mean something else than in Java', () => {
  const patterns = ['(', 'a++', '[a-z&&b]', '[a[b]]', '\\h'].map(pattern => `RULE:${pattern}/x/`)
  for (const rules of ['default', 'DEFAULT/L', 'RULE:a/b', 'RULE:a/b/LU', 'RULE:a/$/', ...patterns]) {
    assert.throws(() => parsePrincipalRules(rules), /ssl.principal.mapping.rules: invalid rule/, rules)
  }
})

test('damaged rules cause plain errors', () => {
  const random = new SeededRandom(testSeed())
  for (let i = 0; i < 3000; i++) {
    const rules = damage(Buffer.from(random.pick(CASES)[0]), random).toString('ascii')
    expectNoDefect(random.seed, () => parsePrincipalRules(rules)(NAME))
  }
})
