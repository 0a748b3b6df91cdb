# A GitLab job that sets values in a Git repository through Muster, and waits for the merge.
spec:
  inputs:
    url:
      description: Address of `muster serve`, or the output ApiEndpoint of a stack on AWS
    service:
      description: The service to deploy, as `muster deploys` names it. It needs `environment` and `version`
      default: ""
    environment:
      description: The environment that gets the version
      default: ""
    version:
      description: A tag, or TAG@DIGEST. GitLab expands variables such as $CI_COMMIT_SHORT_SHA
      default: ""
    image_name:
      description: The image or the chart that gets the version, if the service has several
      default: ""
    file:
      description: In place of a service, the files to change, one on each line
      default: ""
    values:
      description: KEY=VALUE, one on each line. GitLab expands variables here too
      default: ""
    repo:
      description: GROUP/NAME of the repository to change, if Muster has several. The job has no checkout that could decide
      default: ""
    branch:
      description: The branch to change, if Muster changes several of the repository. Without it, a job of that repository takes its own
      default: ""
    sequence:
      description: Number of this build. An older build never replaces its values
      default: $CI_PIPELINE_IID
    until:
      description: What the job waits for. `applied` needs a partition that names the check which applies the files
      options: [merged, applied]
      default: merged
    anyway:
      description: With `true`, the job sets the values also if Muster doubts that an environment gets them all
      default: "false"
    timeout:
      description: How long the job waits
      default: 30m
    program:
      description: Address from which the job downloads the command. Without one, the job takes the server's command, or else an installed `muster`
      default: ""
    sha256:
      description: The checksum that the command must have. Without one, a download must match its address with .sha256 at the end
      default: ""
    job:
      description: Name of the job
      default: muster-set
    stage:
      default: deploy
    image:
      description: An image with sh, wget and sha256sum. It also needs glibc, unless the command is a static binary
      default: buildpack-deps:stable-curl
---
"$[[ inputs.job ]]":
  stage: $[[ inputs.stage ]]
  image: $[[ inputs.image ]]
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  id_tokens:
    MUSTER_ID_TOKEN:
      aud: $[[ inputs.url ]]
  # Inputs reach the script only through the environment, so no input can become a part of it.
  variables:
    GIT_STRATEGY: none
    MUSTER_URL: $[[ inputs.url ]]
    INPUT_SERVICE: $[[ inputs.service ]]
    INPUT_ENVIRONMENT: $[[ inputs.environment ]]
    INPUT_VERSION: $[[ inputs.version ]]
    INPUT_IMAGE_NAME: $[[ inputs.image_name ]]
    INPUT_FILE: $[[ inputs.file ]]
    INPUT_VALUES: $[[ inputs.values ]]
    INPUT_REPO: $[[ inputs.repo ]]
    INPUT_BRANCH: $[[ inputs.branch ]]
    INPUT_SEQUENCE: $[[ inputs.sequence ]]
    INPUT_UNTIL: $[[ inputs.until ]]
    INPUT_ANYWAY: $[[ inputs.anyway ]]
    INPUT_TIMEOUT: $[[ inputs.timeout ]]
    INPUT_PROGRAM: $[[ inputs.program ]]
    INPUT_SHA256: $[[ inputs.sha256 ]]
  script:
    - |
      cd "$(mktemp -d)"
      fail() { printf '%s\n' "$@" >&2; exit 1; }
      # Muster may be restarting. The wget of BusyBox has no option to try again.
      fetch() {
        for pause in 0 1 2 4 8 16; do
          sleep "$pause"
          if LC_ALL=C wget -O "$2" -- "$1" 2>wget.log; then return 0; fi
          cause=$(grep . wget.log | tail -n 1)
          printf '%s\n' "$cause" >&2
          case $cause in
            *refused* | *reset* | *prematurely* | *'getting response'* | *' 429'* | *' 50'[0234]*) ;;
            *) break ;;
          esac
        done
        return 1
      }
      # Finds the checksum in a line such as "sha256:HEX" or "HEX  muster".
      digits() { head -c 200 checksum | LC_ALL=C tr -c '0-9A-Za-z' '\n' | tr A-F a-f | grep -Ex -m 1 '[0-9a-f]{64}'; }
      system="$(uname -s)-$(uname -m)"
      address=${INPUT_PROGRAM:-${MUSTER_URL%/}/download/muster-$system}
      printf '%s' "$INPUT_SHA256" >checksum
      checksum=$(digits) || [ -z "$INPUT_SHA256" ] || fail "The input sha256 must have 64 hexadecimal digits."
      if fetch "$address" muster; then
        program=./muster
        chmod +x muster
        if [ -z "$checksum" ] && fetch "$address.sha256" checksum; then checksum=$(digits || true); fi
        [ -n "$checksum" ] || fail "The download has no .sha256 file with a checksum beside it. Set the input sha256."
      elif [ -n "$INPUT_PROGRAM" ]; then
        fail "The download of the command has failed. Check the input program."
      elif program=$(command -v muster); then
        echo "$MUSTER_URL did not send the command, so this job uses $program."
      else
        fail "$MUSTER_URL did not send the command for $system. Check the input url, and that Muster runs." \
          "A stack on AWS needs that file at its parameter CommandUrl." \
          "You can also set the input program to the address of the command, or choose an image that has muster."
      fi
      if [ -n "$checksum" ]; then
        echo "$checksum  $program" | sha256sum -c ||
          fail "The command has the checksum $(sha256sum "$program" | cut -d ' ' -f 1), and not $checksum."
      fi
      "$program" --version || fail "The command does not start in this image ($system). It may need another processor or a newer glibc; Alpine has no glibc." \
        "Choose another image, or set the input program to the static binary of 'make package'."
      printf '%s\n' "$INPUT_SERVICE" "$INPUT_VERSION" "$INPUT_FILE" "$INPUT_VALUES" >operands
      set --
      while read -r line; do [ -z "$line" ] || set -- "$@" "$line"; done <operands
      set -- -- "$@"
      [ -z "$INPUT_ENVIRONMENT" ] || set -- "--env=$INPUT_ENVIRONMENT" "$@"
      [ -z "$INPUT_IMAGE_NAME" ] || set -- "--image=$INPUT_IMAGE_NAME" "$@"
      [ -z "$INPUT_REPO" ] || set -- "--repo=$INPUT_REPO" "$@"
      [ -z "$INPUT_BRANCH" ] || set -- "--branch=$INPUT_BRANCH" "$@"
      [ "$INPUT_ANYWAY" != true ] || set -- --anyway "$@"
      [ "$INPUT_UNTIL" = merged ] || set -- --applied "$@"
      # A stack with CallersSignInWith=iam takes no token. Without one, the command signs with the job's AWS credentials.
      case $(wget -q -O - "${MUSTER_URL%/}/stack" 2>/dev/null | tr -d ' ' || true) in
        *'"callers_sign_in_with":"iam"'*) ;;
        *) export MUSTER_TOKEN="${MUSTER_TOKEN:-$MUSTER_ID_TOKEN}" ;;
      esac
      "$program" set --sequence "$INPUT_SEQUENCE" --wait --timeout "$INPUT_TIMEOUT" "$@"
