@rem npm runs "npm start" in cmd.exe on Windows, which has no exec. This file stands in for it.
@%*
