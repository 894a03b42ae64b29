import { parseArgs } from 'node:util'
import { askKafkaCode } from '../setups/kafka-code.js'
import { HOST } from './draft.js'
import { type Chain, createChain, generateChain, singleTraitChains } from './generate.js'
import { createJudge } from './judge.js'
import { ruleChains } from './rules.js'

const usage = `npm run compat -- chains [options]

Shows generated certificate chains to Java's trust manager and to Ottla. Fails if Ottla accepts what Java refuses.

  --long       each trait alone, and 3000 seeds instead of 130
  --seed N     the first seed (default 1)
  --count N    the number of seeds
  --verbose    also print the chains that only Java accepts
`

/** Refusing everything must not pass: this share of all chains, and of those that Java accepts, must be accepted. */
const ACCEPTED_SHARE_MIN = { ofAll: 0.3, ofJava: 0.75 }
/** Fewer chains say nothing about a share. */
const SAMPLE_MIN = 200

interface JavaVerdict {
  readonly refusal: string | null
  /** Whether Java accepts the certificates that are needed, in the right order. */
  readonly acceptsPath: boolean
}

export async function chainsMain(args: readonly string[]): Promise<number> {
  const flag = { type: 'boolean', default: false } as const
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: { type: 'string', default: '1' },
      count: { type: 'string' },
      long: flag,
      verbose: flag,
      help: flag,
    },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const length = Number(values.count ?? (values.long ? 3000 : 130))
  const chains: (Chain & { readonly isValid?: boolean })[] = [
    createChain('client', 2, []),
    ...ruleChains(),
    ...(values.long ? singleTraitChains() : []),
    ...Array.from({ length }, (_, at) => generateChain(Number(values.seed) + at)),
  ]
  const verdicts = await askKafkaCode<JavaVerdict>('Chains.java', chains.map(toJavaInput))
  const counts = { accepted: 0, refused: 0, stricter: 0, reordered: 0, FAIL: 0 }
  for (const [at, chain] of chains.entries()) {
    const [java, refusal] = [verdicts[at]!, await createJudge(chain)(chain)]
    const breaksTable = [java.refusal, refusal].some(one => chain.isValid === (one !== null))
    const outcome = breaksTable ? 'FAIL' : compare(java, refusal)
    counts[outcome]++
    if (outcome === 'FAIL' || (values.verbose && (refusal === null) !== (java.refusal === null))) {
      console.log(`${outcome} ${chain.name} | ${refusal ?? java.refusal}`)
    }
  }
  const { accepted, refused, stricter, reordered, FAIL: failed } = counts
  console.log(
    `${chains.length} chains: both accept ${accepted}, both refuse ${refused}, only Java accepts ${stricter}, ` +
      `Java accepts ${reordered} only as a plain path, ${failed} failed`,
  )
  const needed = Math.max(ACCEPTED_SHARE_MIN.ofAll * chains.length, ACCEPTED_SHARE_MIN.ofJava * (accepted + stricter))
  if (chains.length >= SAMPLE_MIN && accepted < needed) throw new Error('too few chains were accepted')
  return failed === 0 ? 0 : 1
}

function compare(java: JavaVerdict, refusal: string | null) {
  if (refusal !== null && /^(TypeError|RangeError|ERR_OUT_OF_RANGE)/.test(refusal)) return 'FAIL'
  if (java.refusal === null) return refusal === null ? 'accepted' : 'stricter'
  if (refusal !== null) return 'refused'
  // Node.js does not show the order in which the certificates were sent. The peer could as well have sent the path.
  return java.acceptsPath ? 'reordered' : 'FAIL'
}

/** Java needs only the key of the first chain. */
function toJavaInput({ role, key, sent, path, trusted }: Chain, at: number): object {
  const encode = (list: readonly Buffer[]) => list.map(der => der.toString('base64'))
  const own =
    at > 0 ? {} : { host: HOST, key: key.privateKey.export({ type: 'pkcs8', format: 'der' }).toString('base64') }
  return { role, sent: encode(sent), path: encode(path), trusted: encode(trusted), ...own }
}
