FROM shop/web:1
USER root
COPY index.cgi /www/cgi-bin/
RUN chmod 755 /www/cgi-bin/index.cgi
USER nobody
