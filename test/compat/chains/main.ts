import assert from 'node:assert/strict'
import { check } from '../../harness/checks.js'
import { number, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { askKafkaCode } from '../setups/kafka-code.js'
import { HOST } from './draft.js'
import { type Chain, createChain, generateChain, singleTraitChains } from './generate.js'
import { createJudge } from './judge.js'
import { ruleChains } from './rules.js'

/** Refusing everything must not pass: this share of all chains, and of those that Java accepts, must be accepted. */
const ACCEPTED_SHARE_MIN = { ofAll: 0.3, ofJava: 0.75 }
/** Fewer chains say nothing about a share. */
const SAMPLE_MIN = 200

interface JavaVerdict {
  readonly refusal: string | null
  /** Whether Java accepts the certificates that are needed, in the right order. */
  readonly acceptsPath: boolean
}

export const suite = defineSuite({
  about: "Shows generated certificate chains to Java's trust manager and to Ottla.",
  flags: {
    long: toggle('each trait alone, and 3000 seeds instead of 130'),
    seed: number('the first seed', 1),
    count: number('the number of seeds'),
    verbose: toggle('also print the chains that only Java accepts'),
  },
  async run(context, { flags }) {
    const chains: (Chain & { readonly isValid?: boolean })[] = [
      createChain('client', 2, []),
      ...ruleChains(),
      ...(flags.long ? singleTraitChains() : []),
      ...Array.from({ length: flags.count ?? (flags.long ? 3000 : 130) }, (_, at) => generateChain(flags.seed + at)),
    ]
    const verdicts = await askKafkaCode<JavaVerdict>('Chains.java', chains.map(toJavaInput))
    const counts = { accepted: 0, refused: 0, stricter: 0, reordered: 0 }
    await check(context, 'Ottla accepts no chain that Java refuses, and both follow the table of rules', async () => {
      const failed: string[] = []
      for (const [at, chain] of chains.entries()) {
        const [java, refusal] = [verdicts[at]!, await createJudge(chain)(chain)]
        const breaksTable = [java.refusal, refusal].some(one => chain.isValid === (one !== null))
        const outcome = breaksTable ? 'FAIL' : compare(java, refusal)
        const line = `${chain.name} | ${refusal ?? java.refusal}`
        if (outcome === 'FAIL') failed.push(line)
        else counts[outcome]++
        if (flags.verbose && (refusal === null) !== (java.refusal === null)) console.log(`${outcome} ${line}`)
      }
      assert.ok(failed.length === 0, failed.join('\n'))
      return (
        `${chains.length} chains: both accept ${counts.accepted}, both refuse ${counts.refused}, ` +
        `only Java accepts ${counts.stricter}, Java accepts ${counts.reordered} only as a plain path`
      )
    })
    if (chains.length < SAMPLE_MIN) return
    await check(context, 'Ottla accepts enough chains', () => {
      const { accepted, stricter } = counts
      const { ofAll, ofJava } = ACCEPTED_SHARE_MIN
      assert.ok(accepted >= Math.max(ofAll * chains.length, ofJava * (accepted + stricter)), `only ${accepted}`)
    })
  },
})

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
