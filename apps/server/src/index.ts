export { type LogLine, logLineWithoutData } from "./diagnostics.ts";
export { type ConfigSources, loadConfig } from "./settings/load-config.ts";
export { type RunningServer, runServer } from "./run-server.ts";
export { serve } from "./serve.ts";
export { SETTINGS, type Setting } from "./settings/exported-settings.ts";
export { type ServerConfig, type SettingName } from "./settings/settings.ts";
