import { Notice } from '../../ui/index.js'

/** Says why parts of a view are missing. */
export function Gaps({ of }: { of: readonly string[] }) {
  if (of.length === 0) return null
  return (
    <Notice tone="warning" title="This view is incomplete">
      {of.join(' ')}
    </Notice>
  )
}
