# Deploys a release to one host at a time, and stops at the first failure. Each host needs brood, Node.js,
# and a directory /srv/shop that belongs to the user "deploy". Edit inventory.ini, and run:
#
#     tar -C app -czf shop.tar.gz .
#     ansible-playbook deploy.yml -e release=1 -e archive=shop.tar.gz
#
# Give every build a new name: a release that is already on a host is not unpacked again.
# To start at boot, run `brood enable` on each host after the first deploy.
#
# A host on which the deploy fails keeps serving its old release, but the hosts before it have the new one.
# Either fix the cause and repeat the command, or go back by naming the old release without an archive,
# which also skips the migration:
#
#     ansible-playbook deploy.yml -e release=1
#
# See SEVERAL HOSTS in brood-deploy(7).

- name: Prepare the release on all hosts
  hosts: web
  gather_facts: false
  any_errors_fatal: true
  vars: &settings
    project: /srv/shop
    migrate: sh migrate.sh
    keep_releases: 5
    release_dir: "{{ project }}/releases/{{ release }}"
    old_release: "{{ current.stat.lnk_source | default('') | basename }}"
    is_current: "{{ old_release == release | string }}"
  tasks:
    - name: Read the link
      ansible.builtin.stat:
        path: "{{ project }}/current"
      register: current

    - name: Install the release
      when: archive is defined and not is_current
      block:
        - name: Upload the archive
          ansible.builtin.copy:
            src: "{{ archive }}"
            dest: "{{ project }}/upload.tar"
            mode: "0600"

        # The rename keeps an interrupted run from leaving half a release. brood refuses a configuration
        # file that others can write.
        - name: Unpack it
          ansible.builtin.shell:
            cmd: |
              set -e
              umask go-w
              rm -rf unpacking
              mkdir -p unpacking releases
              tar -C unpacking --no-same-owner --no-same-permissions -xf upload.tar
              mv -T unpacking {{ release_dir | quote }}
            chdir: "{{ project }}"
            creates: "{{ release_dir }}"

    - name: Write this host's settings
      ansible.builtin.copy:
        content: |
          {% if inventory_hostname == groups.web[0] %}
          include = scheduled.conf
          {% endif %}
          [http]
          listen = {{ ansible_host }}:9180
        dest: "{{ release_dir }}/host.conf"
        mode: "0644"

    - name: Migrate the database
      ansible.builtin.command:
        cmd: "{{ migrate }}"
        chdir: "{{ release_dir }}"
      run_once: true
      when: archive is defined and not is_current

- name: Put it into service
  hosts: web
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  vars: *settings
  tasks:
    # Unlike `deploy`, `apply` leaves unchanged apps alone.
    - name: Apply the settings of the current release
      ansible.builtin.command:
        cmd: brood apply --json
        chdir: "{{ release_dir }}"
      when: is_current
      register: applied
      changed_when: >-
        applied.rc == 0 and
        (applied.stdout | from_json).plan | rejectattr('action', 'eq', 'keep') | list | length > 0

    - name: Switch releases
      when: not is_current
      block:
        - name: Deploy
          ansible.builtin.command:
            cmd: brood deploy
            chdir: "{{ release_dir }}"

        - name: Move the link
          ansible.builtin.file:
            src: "releases/{{ release }}"
            dest: "{{ project }}/current"
            state: link
            follow: false

        # A service, such as a database, stays in the release in which it started. `brood status` names
        # that directory, even if it exits 1 because an app is unhealthy.
        - name: Prune old releases, except the previous one and those in use
          ansible.builtin.shell:
            cmd: |
              set -e
              status=$(brood status --json) || true
              case $status in *'"apps"'*) ;; *) exit 1 ;; esac
              cd ..
              ls -t | tail -n +{{ keep_releases | int + 1 }} | while read -r name; do
                case $name in {{ release | quote }} | {{ old_release | quote }}) continue ;; esac
                case $status in */releases/"$name"[/\"]*) continue ;; esac
                rm -rf "./$name"
                echo "$name"
              done
            chdir: "{{ release_dir }}"
          register: pruned
          changed_when: pruned.stdout != ''
