name: Muster
description: Sets values in a Git repository through Muster, and waits for the merge. Without `service` or `file`, it only installs the command.
inputs:
  url:
    description: Address of `muster serve`, or the output ApiEndpoint of a stack on AWS
    required: true
  service:
    description: The service to deploy, as `muster deploys` names it. It needs `environment` and `version`
    default: ""
  environment:
    description: The environment that gets the version
    default: ""
  version:
    description: A tag, or TAG@DIGEST. Put a version such as 1.10 in quotes
    default: ""
  image_name:
    description: The image or the chart that gets the version, if the service has several
    default: ""
  file:
    description: In place of a service, the files to change, one on each line
    default: ""
  values:
    description: KEY=VALUE, one on each line
    default: ""
  repo:
    description: OWNER/NAME of the repository to change, if Muster has several. Without it, the job's checkout decides, if it has the file
    default: ""
  branch:
    description: The branch to change, if Muster changes several of the repository. Without it, a job or a checkout of that repository takes its own
    default: ""
  sequence:
    description: Number of this build. An older build never replaces its values
    default: ${{ github.run_number }}
  until:
    description: "What the job waits for: `merged`, or `applied` by the check that the partition names"
    default: merged
  anyway:
    description: With `true`, the job sets the values also if Muster doubts that an environment gets them all
    default: "false"
  timeout:
    description: How long the job waits
    default: 30m
  token:
    description: "A token of Muster. Without one, the job signs in with GitHub's token, and needs the permission `id-token: write`"
    default: ""
  program:
    description: Address from which the job downloads the command. Without one, the job takes the server's command, or else an installed `muster`
    default: ""
  sha256:
    description: The checksum that the command must have. Without one, a download must match its address with .sha256 at the end
    default: ""
runs:
  using: composite
  steps:
    # Inputs reach the script only through the environment, so no input can become a part of it.
    - shell: bash
      env:
        MUSTER_URL: ${{ inputs.url }}
        INPUT_SERVICE: ${{ inputs.service }}
        INPUT_ENVIRONMENT: ${{ inputs.environment }}
        INPUT_VERSION: ${{ inputs.version }}
        INPUT_IMAGE_NAME: ${{ inputs.image_name }}
        INPUT_FILE: ${{ inputs.file }}
        INPUT_VALUES: ${{ inputs.values }}
        INPUT_REPO: ${{ inputs.repo }}
        INPUT_BRANCH: ${{ inputs.branch }}
        INPUT_SEQUENCE: ${{ inputs.sequence }}
        INPUT_UNTIL: ${{ inputs.until }}
        INPUT_ANYWAY: ${{ inputs.anyway }}
        INPUT_TIMEOUT: ${{ inputs.timeout }}
        INPUT_TOKEN: ${{ inputs.token }}
        INPUT_PROGRAM: ${{ inputs.program }}
        INPUT_SHA256: ${{ inputs.sha256 }}
      run: |
        folder=$(mktemp -d "$RUNNER_TEMP/muster.XXXXXX")
        workspace=$PWD
        cd "$folder"
        fail() { printf '%s\n' "$@" >&2; exit 1; }
        # Muster may be restarting. --retry does not repeat an interrupted download, so the loop does that for these exit codes.
        fetch() {
          for pause in 0 1 2 4 8 16; do
            sleep "$pause"
            curl --fail --silent --show-error --location --retry 5 --retry-connrefused --url "$1" --output "$2" && return 0
            case $? in
              16 | 18 | 52 | 55 | 56 | 92) ;;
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
          program=$folder/muster
          if [[ -z $checksum ]] && fetch "$address.sha256" checksum; then checksum=$(digits || true); fi
          [[ -n $checksum ]] || fail "The download has no .sha256 file with a checksum beside it. Set the input sha256."
        elif [[ -n $INPUT_PROGRAM ]]; then
          fail "The download of the command has failed. Check the input program."
        elif program=$(command -v muster); then
          echo "$MUSTER_URL did not send the command, so this job uses $program."
        else
          fail "$MUSTER_URL did not send the command for $system. Check the input url, and that Muster runs." \
            "A stack on AWS needs that file at its parameter CommandUrl." \
            "You can also set the input program to the address of the command, or install muster before this step."
        fi
        if [[ -n $checksum ]]; then
          actual=$( (sha256sum || shasum -a 256) <"$program" 2>/dev/null | cut -d ' ' -f 1)
          [[ $actual == "$checksum" ]] || fail "The command has the checksum $actual, and not $checksum."
        fi
        if [[ $program == "$folder/muster" ]]; then
          chmod +x muster
          echo "$folder" >>"$GITHUB_PATH"
        fi
        "$program" --version || fail "The command does not start on this runner ($system). It may need another processor or a newer glibc." \
          "Choose another runner, or set the input program to the static binary of 'make package'."
        [[ -n $INPUT_SERVICE$INPUT_ENVIRONMENT$INPUT_VERSION$INPUT_FILE$INPUT_VALUES ]] || exit 0

        [[ -z $INPUT_TOKEN ]] || export MUSTER_TOKEN=$INPUT_TOKEN
        case $INPUT_UNTIL in
          merged) options=(--wait) ;;
          applied) options=(--wait --applied) ;;
          *) echo "The input until must be merged or applied." >&2; exit 2 ;;
        esac
        [[ $INPUT_ANYWAY != true ]] || options+=(--anyway)
        operands=()
        lines=$(printf '%s\n' "$INPUT_SERVICE" "$INPUT_VERSION" "$INPUT_FILE" "$INPUT_VALUES")
        while read -r line; do [[ -z $line ]] || operands+=("$line"); done <<<"$lines"
        cd "$workspace"
        "$program" set ${INPUT_REPO:+"--repo=$INPUT_REPO"} ${INPUT_BRANCH:+"--branch=$INPUT_BRANCH"} \
          ${INPUT_ENVIRONMENT:+"--env=$INPUT_ENVIRONMENT"} ${INPUT_IMAGE_NAME:+"--image=$INPUT_IMAGE_NAME"} \
          --sequence "$INPUT_SEQUENCE" "${options[@]}" --timeout "$INPUT_TIMEOUT" -- "${operands[@]}"
