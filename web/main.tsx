import { render } from 'preact'
import { App } from './frame/app.js'
import { preloadArea } from './frame/areas.js'
import { escapeInvisibleText } from './ui/invisible.js'
import { pathOf, startRouter } from './ui/router.js'
import { watchOtherTabs } from './ui/session.js'
import { startTheme } from './ui/theme.js'

escapeInvisibleText()
startTheme()
startRouter()
watchOtherTabs()
preloadArea(pathOf(location))
const root = document.getElementById('app')!
root.replaceChildren()
render(<App />, root)
