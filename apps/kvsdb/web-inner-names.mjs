/**
 * Properties that only the web client itself reads and writes, so the minifier may shorten them in web.js.
 *
 * A name must not stand here if an object with it reaches a program, the wire or the platform: an option, a result, the
 * details of an error, a message of the handshake. test/web-inner-names.test.ts proves that from the sources.
 */
export const INNER_NAMES = [
  // The environment.
  `defer monotonicMs wallMs clock random nextFloat nextUint32 buggify hasMutant hooks
   hmacSha256 pbkdf2Sha256 areEqual environment cancel`,
  // Encoders and decoders.
  `claim reserve truncate u16be u32be toBytes initialBytes objectInto exactObject expectEnd listsOf take`,
  // The table of requests, frames and executors.
  `execute executor targets isWrite isBound answer elements readInSteps onRepeat endsTransaction isOfNode
   seesAllKeys isOneValue isLong uint uintIfAny bytesIfAny textIfAny nil isBytes badField messageBytes isFull messageFrom
   beginRequest copyRequest isRepeated renumber readAhead isRepeatable writeAndReturn writeList isKeysOnly isCommit
   decodes isAwaited items isEnd withKeys isMany`,
  // Connections.
  `channel greet welcomed renewal renewed salting isSignedBy clientKey roundTripMs rangesOf abandon cutsLongFrames
   distanceMs isAlive isBlocked isProven isBroken onDraining hasCursors prove silentMs isBusy muteMs unseenFrameMs
   clientName mayCompress answeredOwn noteTrace sweep noteHeld answered goodbye lost settings isWeb dial dialer ask
   failed refused explainFailure`,
  // The nodes of a cluster.
  `topology addresses isOfStandby readNodes otherSeeds isReplaced isUsable meet isRight isDeposed doubt learn opening timer
   pick misled leaderMoved retire notify opened watchDial sinceMs dueSinceMs deposed begun restsUntilMs avoid
   distrustedUntilMs distrustMs pinged isLagging dueVersion leaveOthers draw isDown isOpening pool isOnStandby
   membersChanged askStatus`,
  // Requests under way.
  `dispatcher isNumbered isInDoubt sequence idOf keepRoom unanswered isExpired writeNext isSettled isWaiting needsSession
   isFilling isLarge writtenMs cut addAgain madeMs lane sentMs lastError checkCapacity takeId lastId awaits isPausing
   takeAll sendElsewhere submit stalenessMs pinned seenVersion submitIn beginIn isHolding sendLater sendInOrder flushSoon
   awaitWrites isOrdered readsAs arm beginOn beginAdmittedOn traceOn abortOn cutOn submitOn
   pending forget hold holds expire hasPoll pollMs backOff`,
  // Live queries.
  `readers polls reply difference`,
].flatMap((names) => names.split(/\s+/));
