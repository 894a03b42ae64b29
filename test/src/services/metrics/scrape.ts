import assert from 'node:assert/strict'

const SERIES = /^(\w+(?:\{(?:\w+="(?:[^"\\\p{Cc}]|\\["\\n])*",?)+\})?) (-?\d[\d.e+-]*)$/u

/** The values by name and labels. Fails for lines that Prometheus would refuse, and for repeated series. */
export function parseSeries(text: string): Map<string, number> {
  const series = new Map<string, number>()
  for (const line of text.trimEnd().split('\n')) {
    if (line.startsWith('# ')) continue
    const match = SERIES.exec(line)
    assert.ok(match !== null && !series.has(match[1]!), line)
    series.set(match[1]!, Number(match[2]))
  }
  return series
}

export async function scrape(
  { httpUrl }: { readonly httpUrl: string | null },
  token?: string,
): Promise<Map<string, number>> {
  const response = await fetch(`${httpUrl}/metrics`, token ? { headers: { authorization: `Bearer ${token}` } } : {})
  assert.equal(response.status, 200)
  return parseSeries(await response.text())
}
