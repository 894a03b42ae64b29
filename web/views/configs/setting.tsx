import type { Setting } from '#src/services/console/api/configs/types.js'
import { formatBytes, formatDuration } from '../../ui/index.js'

const SOURCES: Readonly<Record<string, string>> = {
  cluster: 'cluster default',
  file: 'broker file',
  default: 'built-in',
}

export function sourceText(source: string): string {
  return SOURCES[source] ?? source
}

/** Formats a time or size with a unit: "7 d" for retention.ms=604800000. Null for other options and small values. */
export function inUnits(name: string, value: string): string | null {
  const number = Number(value)
  if (!Number.isSafeInteger(number) || number < 1000) return null
  if (name.endsWith('.ms')) return formatDuration(number)
  return name.endsWith('.bytes') ? formatBytes(number) : null
}

export function unitHint(name: string): string | null {
  if (name.endsWith('.ms')) return 'Milliseconds, or a time such as 7d or 30min.'
  return name.endsWith('.bytes') ? 'Bytes, or a size such as 10GiB.' : null
}

export function Value({ of: { name, value, source }, isSecret }: { of: Setting; isSecret: boolean }) {
  if (isSecret && source !== 'default') return <span class="muted">hidden</span>
  if (!value) return <span class="muted">{value === null ? 'not set' : 'empty'}</span>
  const units = inUnits(name, value)
  return (
    <>
      <code>{value}</code>
      {units && (
        <>
          {' '}
          <span class="hint nowrap">({units})</span>
        </>
      )}
    </>
  )
}
