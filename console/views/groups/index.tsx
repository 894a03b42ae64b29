import { Page } from '../../ui/index.js'

export function View() {
  return <Page title="Groups" />
}
