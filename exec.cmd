@rem Stands in for the `exec` of POSIX shells in the scripts of package.json, which cmd.exe runs in this folder.
@rem Those scripts cannot do without it: Debian's sh would stay between npm and the server, and pass no signal on.
@%*
